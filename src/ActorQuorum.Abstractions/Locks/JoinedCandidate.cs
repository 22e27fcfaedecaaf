using ActorQuorum.Etcd;
using Google.Protobuf;

namespace ActorQuorum.Locks;

/// <summary>The result of adding a waiter to the queue of a lock or an election (see <see cref="CandidateQueue"/>).</summary>
/// <param name="Candidate">The waiter.</param>
/// <param name="HasOtherValue">Whether the waiter was already in the queue with a different value.</param>
/// <param name="Revision">The store's revision after the join.</param>
/// <param name="Position">The waiter's key and its predecessor's at that revision, or null if the waiter was already in the queue.</param>
internal sealed record JoinedCandidate(Candidate Candidate, bool HasOtherValue, long Revision, RangeResponse? Position)
{
    public bool IsFirst => Position is not null && Candidate.TryReadPosition(Position, out var predecessor) && predecessor is null;

    /// <summary>Reads the response to <see cref="Candidate.Join"/>.</summary>
    public static JoinedCandidate Read(ByteString name, ByteString key, ByteString value, TxnResponse answer, long revision)
    {
        if (answer.Succeeded) return new(new(name, key, revision), false, revision, answer.Responses[1].ResponseRange);
        var existing = answer.Responses[0].ResponseRange.Kvs[0];
        return new(new(name, key, existing.CreateRevision), existing.Value != value, revision, null);
    }
}
