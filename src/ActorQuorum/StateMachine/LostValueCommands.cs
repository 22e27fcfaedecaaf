using ActorQuorum.Durability.Values;
using ActorQuorum.StateMachine.Lsm;
using ActorQuorum.StateMachine.Mvcc;
using ActorQuorum.StateMachine.Operations;
using ActorQuorum.StateMachine.Transactions;

namespace ActorQuorum.StateMachine;

/// <summary>
/// Applies the commands that discard lost values, which are values that are corrupt on every member and so cannot be repaired.
/// </summary>
/// <remarks>
/// Any request that needs such a value would fail or block forever. The store therefore deletes each key whose newest version is lost, and
/// compacts the history until no lost version is readable.
/// </remarks>
internal sealed class LostValueCommands(StoreState state, CurrentCommand current, Compactions compactions)
{
    /// <summary>
    /// Applies a <see cref="DiscardValuesCommand"/>. The lookups run on another thread, so the result arrives through
    /// <see cref="CurrentCommand.Continue"/>.
    /// </summary>
    public CommandResult? Discard(long index, ReadOnlyMemory<byte> request)
    {
        if (DiscardValuesCommand.Read(request.Span) is not { } command) return state.Reject(Rejection.MalformedMessage);
        return Find(command.Values, losses =>
        {
            Remove(losses);

            // Snapshots from before this entry can differ between members: a member that could still read a lost value may have applied a
            // write that the cluster then rejected. AgreedIndex marks the log index from which their histories agree again.
            state.AgreedIndex = index;
            return state.Succeed();
        });
    }

    /// <summary>Discards lost values instead of applying the write that needs them.</summary>
    /// <param name="values">The key and revision of each lost value.</param>
    /// <param name="reject">Completes the write with an error.</param>
    public CommandResult? DiscardInsteadOfWrite(IEnumerable<(byte[] Key, long Revision)> values, Func<CommandResult?> reject) =>
        Find(values, losses =>
        {
            var result = reject();
            if (result is not null) Remove(losses);
            return result;
        });

    private static Losses Find(IEnumerable<(byte[] Key, long Revision)> values, KeyIndex index, WriteContext before)
    {
        var oldestKept = before.Compacted.All;
        List<KeyVersion> newest = [];
        foreach (var (key, revision) in values)
        {
            // Skip a version that compaction has already made unreadable.
            var lost = index.FindLive(key, Math.Max(revision, before.Compacted.For(key)));
            if (lost?.ModRevision != revision) continue;

            // The successor is the version that replaced the lost one. If there is none, the delete in the next revision will replace it.
            var successor = index.Versions(key).TakeWhile(version => version.ModRevision > revision).LastOrDefault();
            if (successor is null) newest.Add(lost);
            oldestKept = Math.Max(oldestKept, successor?.ModRevision ?? before.Revision + 1);
        }

        return new(newest, oldestKept);
    }

    private CommandResult? Find(IEnumerable<(byte[] Key, long Revision)> values, Func<Losses, CommandResult?> then) =>
        current.RunOnFork((before, fork) => Find(values, fork, before), then);

    /// <summary>
    /// Makes the lost versions unreadable by deleting the keys whose newest version is lost, and compacting the history just far enough.
    /// This is idempotent, because versions that are already unreadable are not found again.
    /// </summary>
    private void Remove(Losses losses)
    {
        foreach (var version in losses.Newest.Distinct<KeyVersion>(StoredValue.Identity)) state.Index.Delete(version, state.Revision + 1);
        if (losses.Newest.Count > 0) state.AdvanceRevision();
        if (losses.OldestKept > state.Compacted.Value) compactions.CompactTo(losses.OldestKept);
    }

    /// <summary>The lost versions that are still the newest of their keys, and the first revision that has no lost version.</summary>
    private readonly record struct Losses(List<KeyVersion> Newest, long OldestKept);
}
