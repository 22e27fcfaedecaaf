using System.Globalization;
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
        ("term", Number(dump.Term)),
        ("vote", OrDash(dump.VoteName)),
        ("leader", OrDash(dump.LeaderName)),
        ("may vote", dump.Proven ? "yes" : "no"),
        ("log first", Number(dump.FirstIndex)),
        ("log last", Number(dump.LastIndex)),
        ("log last term", Number(dump.LastTerm)),
        ("log durable", Number(dump.DurableIndex)),
        ("log commit", Number(dump.CommitIndex)),
        ("log applied", Number(dump.AppliedIndex)),
        ("log size", Show.Size(dump.LogSizeBytes)),
        ("revision", Number(dump.Header.Revision)),
        .. dump.Queues.Select(queue => (queue.Name, queue.Limit > 0 ? $"{queue.Length} of {queue.Limit}" : Number(queue.Length))),
        .. dump.Peers.Select(peer => (PeerPrefix + peer.Name, DescribeConnection(peer))),
    ];

    /// <summary>Whether a field is about the connection to a member.</summary>
    public static bool IsPeer(string name) => name.StartsWith(PeerPrefix, StringComparison.Ordinal);

    /// <summary>Returns the leader's view of a follower.</summary>
    public static IEnumerable<(string Name, string Value)> GetFields(Follower follower, long lastIndex) =>
    [
        ("match", Number(follower.MatchIndex)),
        ("next", Number(follower.NextIndex)),
        ("behind", Number(Math.Max(0, lastIndex - follower.MatchIndex))),
        ("sent", Number(follower.UnderWay)),
        ("state", (follower.Probing ? "probing" : "replicating") + (follower.Proven ? "" : ", no vote")),
        ("heard", string.Create(CultureInfo.InvariantCulture, $"{follower.SinceHeardMs} ms ago")),
    ];

    private static string DescribeConnection(Peer peer) => peer.Connected ? "connected" : "not connected";

    private static string Number(long number) => number.ToString(CultureInfo.InvariantCulture);

    private static string OrDash(string name) => name.Length == 0 ? "-" : name;
}
