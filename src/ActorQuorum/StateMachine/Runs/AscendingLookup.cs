using ActorQuorum.StateMachine.History;

namespace ActorQuorum.StateMachine.Runs;

/// <summary>
/// Finds many keys in ascending order. A search descends the tree of each run, so it is cheaper to read on while the keys lie close
/// together.
/// </summary>
internal sealed class AscendingLookup(RunSet runs) : IDisposable
{
    /// <summary>Starting a scan costs a few searches, and is in vain if the keys lie far apart.</summary>
    private const int SearchesBeforeScan = 32;

    private const int MaxRowsPerKey = 8;

    /// <summary>With huge keys, a scan holds too much memory, and saves little.</summary>
    private const long MaxCursorBytes = 4 << 20;

    private SortedMerge<KeyVersion>? _heads;
    private int _searches;

    /// <summary>Like <see cref="RunSet.FindLive"/>. The key must be above all earlier ones.</summary>
    public KeyVersion? FindLive(byte[] key)
    {
        if (_searches >= SearchesBeforeScan && runs.CursorBytes is > 0 and <= MaxCursorBytes)
        {
            _heads ??= RunScans.MergeHeads(runs.All, key);
            for (var rows = 0; rows < MaxRowsPerKey && _heads.MoveNext(); rows++)
            {
                var order = _heads.Current.Key.AsSpan().SequenceCompareTo(key);
                if (order == 0) return runs.IsLive(_heads.Current, _heads.Source) ? _heads.Current : null;
                if (order > 0) break;
            }

            EndScan();
        }

        _searches++;
        return runs.FindLive(key);
    }

    public void Dispose() => EndScan();

    private void EndScan()
    {
        _heads?.Dispose();
        _heads = null;
        _searches = 0;
    }
}
