using ActorQuorum.Scheduling;
using ActorQuorum.Stores;

namespace ActorQuorum.Journals.Projections;

/// <summary>
/// Records which of a projection's offsets in the key-value store were copied from its database. A database that is behind those was
/// restored. Any further progress was made by a worker without the database, as after a reverted deployment, and the read model may
/// already contain it.
/// </summary>
internal sealed class CopiedOffsets(QuorumStore store, string offsetPrefix)
{
    private readonly string _prefix = $"{offsetPrefix.TrimEnd('/')}-copied/";

    /// <summary>Returns the write that must commit together with a copy of one worker's positions.</summary>
    public StoreTransaction Record(List<JournalPosition> positions) =>
        new StoreTransaction().Put(FormattableString.Invariant($"{_prefix}{positions[0].Slices.First:0000}"), string.Join(' ', positions));

    /// <summary>Whether no offset of the positions is beyond what was copied.</summary>
    public async Task<bool> CoverAsync(List<JournalPosition> positions, CancellationToken cancellationToken)
    {
        var keys = await store.RangeAsync(StoreRange.StartingWith(_prefix), cancellationToken: cancellationToken).AnyContext();
        var recorded = keys.Entries.SelectMany(key => $"{key.Value}".Split(' ')).Select(JournalPosition.Parse).OfType<JournalPosition>();
        var copied = recorded.Aggregate(new List<JournalPosition> { JournalPosition.Start }, (all, position) => all.RaiseTo([position]));
        return positions.Pair(copied)
            .All(pair => positions.ClusterIndexes.All(index => pair.Own.GetOffset(index) <= pair.Other.GetOffset(index)));
    }

    /// <summary>Forgets the copies, because an operator moves the projection.</summary>
    public Task ClearAsync(CancellationToken cancellationToken) =>
        store.DeleteAsync(StoreRange.StartingWith(_prefix), cancellationToken: cancellationToken);
}
