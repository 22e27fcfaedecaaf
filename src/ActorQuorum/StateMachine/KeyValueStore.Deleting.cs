using ActorQuorum.Durability.Values;
using ActorQuorum.StateMachine.History;
using ActorQuorum.StateMachine.Index;
using ActorQuorum.StateMachine.Operations;

namespace ActorQuorum.StateMachine;

/// <content>
/// Deletes the keys of a range or lease in steps. Other actors share the thread, so a long delete would delay the leader's heartbeats.
/// </content>
internal sealed partial class KeyValueStore
{
    // One step takes about two milliseconds.
    private const int DeletesPerStep = 2000;

    // With index files, a larger delete runs on the worker thread.
    private const int MaxDirectDeletes = 16;
    private const int MaxDirectKeyBytes = 4 << 10;

    private LongWrite? _longWrite;

    /// <summary>Deletes the keys and closes the revision, in steps. Returns null if more steps are needed.</summary>
    private CommandResult? WriteInSteps(IEnumerable<KeyVersion> keysToDelete, EncodedAnswer answer)
    {
        _longWrite = new(keysToDelete.GetEnumerator(), answer);
        return WriteStep();
    }

    private CommandResult? WriteStep()
    {
        var (keys, answer) = _longWrite!;
        for (var i = 0; i < DeletesPerStep; i++)
        {
            if (!keys.MoveNext())
            {
                if (!_index.History.Close(DeletesPerStep)) return null;
                keys.Dispose();
                _longWrite = null;
                AdvanceRevision();
                return ToResult(answer);
            }

            _index.Delete(keys.Current, _revision + 1);
        }

        return null;
    }

    /// <summary>Deletes keys in a single revision, and replaces the lease table with <paramref name="leases"/>.</summary>
    /// <returns>The result, or null if <see cref="Continue"/> must delete more.</returns>
    private CommandResult? Delete(IEnumerable<KeyVersion> keys, int count, EncodedAnswer answer, LeaseTable leases)
    {
        // Nothing may change before all keys are read.
        if (_index.HasFiles) keys = keys.ToList();

        // Readers keep seeing the previous view until a multi-step delete has completed.
        var isLong = count > DeletesPerStep;
        if (isLong) _view = (KeyValueView)View;
        else if (leases != _index.Leases) _view = null;
        _index.Leases = leases;
        if (isLong) return WriteInSteps(keys, answer);
        foreach (var key in keys) _index.Delete(key, _revision + 1);
        if (count > 0) AdvanceRevision();
        return ToResult(answer);
    }

    /// <summary>Removes leases, and deletes their keys in a single revision.</summary>
    private CommandResult? DeleteLeases(List<Lease> leases)
    {
        var count = leases.Sum(lease => lease.KeyCount);
        var keys = count == 0 ? [] : ListKeys(_index, leases);
        if (_index.HasFiles)
            keys = count > MaxDirectDeletes ? null : DiskReads.TryWithout(keys, all => AreShort(all, count) ? all.ToList() : null!);
        if (keys is not null) return Delete(keys, count, default, Remove(_index.Leases, leases));
        return Fork((prepared, fork) =>
        {
            foreach (var lease in leases.Where(lease => !fork.TryRemove(lease, prepared.Revision + 1)))
                foreach (var key in ListKeys(fork, [lease]))
                    fork.Delete(key, prepared.Revision + 1);
            fork.Leases = Remove(fork.Leases, leases);
            return new(null, HasChanged: true);
        });
    }

    private static IEnumerable<KeyVersion> ListKeys(KeyIndex index, List<Lease> leases)
    {
        var root = index.Freeze();
        return leases.SelectMany(lease => root.GetLeaseKeys(lease));
    }

    private static LeaseTable Remove(LeaseTable table, List<Lease> leases) =>
        leases.Aggregate(table, (rest, lease) => rest.Without(lease.Id));

    /// <summary>A few very long keys are a large delete too.</summary>
    private static bool AreShort(IEnumerable<KeyVersion> keys, int count) =>
        count <= 1 || keys.All(version => version.Key.Length <= MaxDirectKeyBytes);

    private sealed record LongWrite(IEnumerator<KeyVersion> KeysToDelete, EncodedAnswer Answer);
}
