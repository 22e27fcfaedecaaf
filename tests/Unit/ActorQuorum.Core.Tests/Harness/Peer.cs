using ActorQuorum.Core.Raft.Members;
using ActorQuorum.Core.Raft.Messages;

namespace ActorQuorum.Core.Tests.Harness;

/// <summary>Creates the messages that a simulated member sends to a real core.</summary>
internal sealed record Peer(int Number, CoreNode Node)
{
    public MemberId Id => CoreCluster.Id(Number);

    public ulong Incarnation { get; init; } = CoreCluster.GetIncarnation(Number);

    public RequestVote AsksVote(long term, long lastIndex = 0, long lastTerm = 0, bool isPreVote = false, bool isTransfer = false) =>
        new(0, Id, Node.Id, term, Incarnation, lastIndex, lastTerm, isPreVote, isTransfer);

    public RequestVote AsksPreVote(long term, long lastIndex = 0, long lastTerm = 0) =>
        AsksVote(term, lastIndex, lastTerm, isPreVote: true);

    public RequestVoteReply Votes(long term, bool isGranted = true, bool isPreVote = false, long? requestTerm = null) =>
        new(0, Id, Node.Id, term, Incarnation, requestTerm ?? term, isGranted, isPreVote);

    public AppendEntries Appends(long term, long previousIndex, long previousTerm, long[] entryTerms, long commit = 0) =>
        new(0, Id, Node.Id, term, Incarnation, previousIndex, previousTerm,
            [.. entryTerms.Select((t, i) => Logs.CreateEntry(previousIndex + 1 + i, t))], commit);

    public Heartbeat Beats(long term, long commit = 0, long round = 1) => new(0, Id, Node.Id, term, Incarnation, commit, round);

    public HeartbeatReply Confirms(long term, long round, bool canVote = true) => new(0, Id, Node.Id, term, Incarnation, round, canVote);

    public AppendEntriesReply Acknowledges(long term, long match, bool canVote = true) =>
        new(0, Id, Node.Id, term, Incarnation, true, match, 0, 0, canVote);

    public AppendEntriesReply Refuses(long term, long refused, long hintIndex, long hintTerm) =>
        new(0, Id, Node.Id, term, Incarnation, false, refused, hintIndex, hintTerm, true);

    public TimeoutNow HandsOver(long term) => new(0, Id, Node.Id, term, Incarnation);

    public Introduction Introduces(FoundingPhase phase, params Voter[] view) => new(0, Id, Node.Id, 0, Incarnation, phase, [.. view]);
}

internal static class PeerExtensions
{
    public static Peer Peer(this CoreNode node, int number) => new(number, node);

    /// <summary>Removes the messages to a simulated member from the network, and returns them.</summary>
    public static IReadOnlyList<RaftMessage> Take(this Peer peer)
    {
        var messages = peer.Node.Cluster.Network.Where(m => m.To == peer.Id).ToList();
        peer.Node.Cluster.Network.RemoveAll(m => m.To == peer.Id);
        return messages;
    }

    public static T Take<T>(this Peer peer) where T : RaftMessage => peer.Take().OfType<T>().Single();
}
