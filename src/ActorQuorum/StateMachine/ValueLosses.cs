using ActorQuorum.Durability.Values;
using ActorQuorum.StateMachine.History;
using ActorQuorum.StateMachine.Index;
using ActorQuorum.StateMachine.Operations;
using ActorQuorum.StateMachine.Transactions;

namespace ActorQuorum.StateMachine;

/// <summary>Gets past values that no member has any more (docs/internals/storage.md, "Damage").</summary>
internal sealed class ValueLosses(StoreState state, CurrentCommand current, Compactions compactions)
{
    public CommandResult? GiveUp(long index, ReadOnlyMemory<byte> request)
    {
        if (GiveUpCommand.Read(request.Span) is not { } command) return state.Refuse(Refusal.MalformedMessage);
        return Find(command.Values, losses =>
        {
            Remove(losses);
            state.AgreedIndex = index;
            return state.Answer();
        });
    }

    /// <summary>Gives up values in the place of a write.</summary>
    /// <param name="values">The values.</param>
    /// <param name="refuse">Ends the write.</param>
    public CommandResult? GiveUpInstead(IEnumerable<(byte[] Key, long Revision)> values, Func<CommandResult?> refuse) =>
        Find(values, losses =>
        {
            var result = refuse();
            if (result is not null) Remove(losses);
            return result;
        });

    private static Losses Find(IEnumerable<(byte[] Key, long Revision)> values, KeyIndex index, PreparedWrite before)
    {
        var oldestKept = before.Compacted.All;
        List<KeyVersion> newest = [];
        foreach (var (key, revision) in values)
        {
            if (!index.TryFind(key, Math.Max(revision, before.Compacted.For(key)), out var lost) || lost.Newest.ModRevision != revision)
                continue;
            var successor = index.Versions(key).TakeWhile(version => version.ModRevision > revision).LastOrDefault();
            if (successor is null) newest.Add(lost.Newest);
            oldestKept = Math.Max(oldestKept, successor?.ModRevision ?? before.Revision + 1);
        }

        return new(newest, oldestKept);
    }

    private CommandResult? Find(IEnumerable<(byte[] Key, long Revision)> values, Func<Losses, CommandResult?> then) =>
        current.RunOnFork((before, fork) => Find(values, fork, before), then);

    /// <summary>
    /// Makes versions unreadable: it deletes the keys that still have them, and compacts the history just far enough. Versions that are
    /// already unreadable are not found, so a repetition changes nothing.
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
