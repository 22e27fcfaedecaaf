using ActorQuorum.StateMachine.Mvcc;

namespace ActorQuorum.StateMachine.Lsm.SortedRuns;

/// <summary>
/// Looks up many keys in ascending order in the layers of the LSM tree, such as the keys of a lease. A point lookup descends the B-tree of
/// every run, so after several lookups this class switches to a sequential scan, for as long as the keys are close together.
/// </summary>
internal sealed class AscendingLookup(LayerStack layers) : IDisposable
{
    /// <summary>Starting a scan costs as much as a few lookups, and is wasted if the keys are far apart.</summary>
    private const int SearchesBeforeScan = 32;

    /// <summary>
    /// If the scan does not find the next key within this many rows, the keys are too far apart and point lookups resume.
    /// </summary>
    private const int MaxRowsPerKey = 8;

    /// <summary>With huge keys, a scan holds too much memory, and saves little.</summary>
    private const long MaxCursorBytes = 4 << 20;

    private SortedMerge<KeyVersion>? _scan;
    private int _searches;

    /// <summary>Like <see cref="LayerStack.FindLive"/>. The key must be greater than all earlier keys.</summary>
    public KeyVersion? FindLive(byte[] key)
    {
        if (_searches >= SearchesBeforeScan && layers.CursorBytes is > 0 and <= MaxCursorBytes)
        {
            _scan ??= LayerScans.MergeHeads(layers.All, key);
            for (var rows = 0; rows < MaxRowsPerKey && _scan.MoveNext(); rows++)
            {
                var order = _scan.Current.Key.AsSpan().SequenceCompareTo(key);
                if (order == 0) return layers.IsLive(_scan.Current, _scan.Source) ? _scan.Current : null;
                if (order > 0) break;
            }

            EndScan();
        }

        _searches++;
        return layers.FindLive(key);
    }

    public void Dispose() => EndScan();

    private void EndScan()
    {
        _scan?.Dispose();
        _scan = null;
        _searches = 0;
    }
}
