using ActorQuorum.Server.Debug.Wire;

namespace ActorQuorum.Cli.Debugging;

/// <summary>The internal state of one node, or the reason it could not be retrieved.</summary>
/// <remarks><c>MemberName</c> is empty if the node was specified by address.</remarks>
internal sealed record MemberDump(string MemberName, string Address, DumpResponse? Dump = null, string? Reason = null)
{
    public string Name => Dump?.Name ?? (MemberName.Length > 0 ? MemberName : Address);
}
