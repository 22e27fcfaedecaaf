namespace ActorQuorum.Formats.Generator.Builds;

/// <summary>The loopback ports of the nodes n1 to n5, and of the voting node.</summary>
internal static class Ports
{
    public const int Vote = 23421;
    public const int Discovery = 23422;

    private const int BeforePeers = 23400;
    private const int BeforeClients = 23410;

    public static string Peer(int node) => $"127.0.0.1:{BeforePeers + node}";

    public static string Client(int node) => $"127.0.0.1:{BeforeClients + node}";

    /// <summary>Prevents the generator from writing to a cluster that it did not start.</summary>
    public static void ThrowIfInUse()
    {
        for (var port = BeforePeers + 1; port <= Discovery; port++)
            if (!Loopback.IsFree(port))
                throw new IOException($"Port {port} is in use. Stop the program that is using it.");
    }
}
