namespace ActorQuorum;

/// <summary>The diagnostic ID that all <c>[Obsolete]</c> attributes in ActorQuorum's public API share.</summary>
internal static class Obsoletion
{
    /// <summary>The id of the warning for all obsolete API. <c>Compatibility.targets</c> keeps it from becoming an error.</summary>
    public const string Id = "AQ0100";
}
