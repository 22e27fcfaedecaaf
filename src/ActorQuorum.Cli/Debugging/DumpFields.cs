using ActorQuorum.Cli.Invocation;
using ActorQuorum.Server.Debug.Wire;

namespace ActorQuorum.Cli.Debugging;

/// <summary>
/// Converts a node's internal state, as fetched by <c>aq debug</c>, to name-value pairs for the table and plain-text formats.
/// </summary>
internal static class DumpFields
{
    private const string PeerPrefix = "to ";

    public static IEnumerable<(string Name, string Value)> GetFields(DumpResponse dump) =>
    [
        ("id", Show.Id(dump.Header.MemberId)),
        ("cluster", Show.Id(dump.Header.ClusterId)),
        ("role", dump.Role),
        ("term", $"{dump.Term}"),
        ("vote", OrDash(dump.VoteName)),
        ("leader", OrDash(dump.LeaderName)),
        ("may vote", dump.Proven ? "yes" : "no"),
        ("log first", $"{dump.FirstIndex}"),
        ("log last", $"{dump.LastIndex}"),
        ("log last term", $"{dump.LastTerm}"),
        ("log durable", $"{dump.DurableIndex}"),
        ("log commit", $"{dump.CommitIndex}"),
        ("log applied", $"{dump.AppliedIndex}"),
        ("log size", Show.Size(dump.LogSizeBytes)),
        ("revision", $"{dump.Header.Revision}"),
        .. dump.Queues.Select(queue => (queue.Name, queue.Limit > 0 ? $"{queue.Length} of {queue.Limit}" : $"{queue.Length}")),
        .. dump.Peers.Select(peer => (PeerPrefix + peer.Name, peer.Connected ? "connected" : "not connected")),
    ];

    /// <summary>Whether a field is about the connection to a member.</summary>
    public static bool IsPeer(string name) => name.StartsWith(PeerPrefix, StringComparison.Ordinal);

    /// <summary>Returns the leader's view of a follower.</summary>
    public static IEnumerable<(string Name, string Value)> GetFields(Follower follower, long lastIndex) =>
    [
        ("match", $"{follower.MatchIndex}"),
        ("next", $"{follower.NextIndex}"),
        ("behind", $"{Math.Max(0, lastIndex - follower.MatchIndex)}"),
        ("sent", $"{follower.UnderWay}"),
        ("state", (follower.Probing ? "probing" : "replicating") + (follower.Proven ? "" : ", no vote")),
        ("heard", $"{follower.SinceHeardMs} ms ago"),
    ];

    private static string OrDash(string name) => name.Length == 0 ? "-" : name;
}
