namespace ActorQuorum.Platform;

/// <summary>The log categories that the node, the server and the command line share. Users filter by these names.</summary>
internal static class LogCategory
{
    public const string Audit = "ActorQuorum.Audit";
    public const string SlowRequests = "ActorQuorum.SlowRequests";
}
