using System.Collections.Immutable;
using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Core.Raft.Members;
using ActorQuorum.Core.Raft.Messages;

namespace ActorQuorum.Explorer.Model;

/// <summary>
/// The clients' side of a <see cref="History"/>. It checks that a request gets one response, and that reads are linearizable.
/// </summary>
internal sealed record Requests
{
    /// <summary>
    /// For each request, the number of entries that were committed when it began. A request's ID is its position plus one.
    /// </summary>
    public ImmutableArray<int> Starts { get; init; } = [];

    /// <summary>The ID of the latest read that was confirmed.</summary>
    public long LastConfirmedRead { get; private init; }

    /// <summary>For each node number, the ID of the latest request that had begun when the node last told a leader its term.</summary>
    private ImmutableArray<int> Confirmations { get; init; } = [0, 0, 0, 0, 0, 0];

    public static void OnInput(Node node, RaftInput input)
    {
        long? id = input switch
        {
            Propose propose => propose.RequestId,
            Read read => read.RequestId,
            ChangeMembers change => change.RequestId,
            _ => null,
        };
        if (id is not null) node.OpenRequests = node.OpenRequests.Add(id.Value);
    }

    /// <summary>Records that a node replies to a heartbeat, or forwards a read.</summary>
    public Requests ConfirmedBy(int number) =>
        Confirmations[number] == Starts.Length ? this : this with { Confirmations = Confirmations.SetItem(number, Starts.Length) };

    /// <summary>
    /// Checks the responses of a turn. <paramref name="before"/> is the configuration that the core used when the turn began.
    /// </summary>
    public Requests After(Node node, Membership before, Effects effects, History history)
    {
        foreach (var accepted in effects.Accepted) Close(node, accepted.RequestId);
        foreach (var refused in effects.Refused) Close(node, refused.RequestId);
        foreach (var refused in effects.ChangesRefused) Close(node, refused.RequestId);
        foreach (var done in effects.ChangesDone)
        {
            Close(node, done.RequestId);
            var encoded = done.Membership.Encode();
            var own = history.Committed.Take((int)node.Core.CommitIndex).Last(entry => entry.Kind == EntryKind.Configuration);
            if (done.Membership.IsJoint || !own.Payload.Span.SequenceEqual(encoded))
                throw new ViolationException("ChangeIsCommitted", $"{node.Number} reports a change that is not committed");
        }

        var last = LastConfirmedRead;
        foreach (var ready in effects.Reads)
        {
            foreach (var id in ready.RequestIds)
            {
                Close(node, id);
                CheckRead(node, before, id, ready.Index, history.Committed.Length);
                last = Math.Max(last, id);
            }
        }

        return last == LastConfirmedRead ? this : this with { LastConfirmedRead = last };
    }

    private void CheckRead(Node node, Membership before, long id, long index, long committed)
    {
        var start = Starts[(int)id - 1];
        if (index < start || index > committed)
            throw new ViolationException("LinearizableReads", $"{node.Number} reads index {index}, but the read began at {start}");

        // Raft §8. Without this, the read is right only if no other leader happens to have committed anything.
        if (!Quorums.IsQuorum(before, HasConfirmed) && !Quorums.IsQuorum(node.Core.Membership, HasConfirmed))
            throw new ViolationException("ReadsConfirmedByMajority", $"{node.Number} serves a read that no quorum has confirmed");

        bool HasConfirmed(Voter voter) => voter.Id == node.Core.Self || Confirmations[(int)voter.Id.Value] >= id;
    }

    private static void Close(Node node, long id)
    {
        if (!node.OpenRequests.Contains(id)) throw new ViolationException("OneResponse", $"{node.Number} responds twice to a request");
        node.OpenRequests = node.OpenRequests.Remove(id);
    }
}
