using ActorQuorum.Core;
using ActorQuorum.Durability.Values;
using ActorQuorum.Platform;
using ActorQuorum.StateMachine.Lsm;
using ActorQuorum.StateMachine.Lsm.Merges;
using ActorQuorum.StateMachine.Lsm.SortedRuns;
using ActorQuorum.StateMachine.Mvcc;
using ActorQuorum.StateMachine.Views;

namespace ActorQuorum.DataDirectories.Offline;

/// <summary>
/// Determines which keys can be rescued from a corrupt key index (an LSM tree) that no member can repair, and which key ranges are lost.
/// <c>aq recover</c> uses it to build a new cluster from the readable keys (docs/operate/corruption.md).
/// </summary>
/// <remarks>
/// A key is kept only if an ordinary lookup succeeds. That lookup fails if a corrupt block may hold a newer version, so an outdated version
/// or a deleted key never reappears.
/// </remarks>
internal sealed class IndexSalvage
{
    private readonly LayerStack _layers;

    private IndexSalvage(LayerStack layers, List<SSTable> corrupt)
    {
        _layers = layers;
        CorruptPaths = corrupt.ConvertAll(file => file.Store.Files.GetPath(file.File.Number));
        foreach (var version in ListKept())
        {
            KeptKeys++;
            if (!HasIntactValue(version)) LostValues.Add(new(version, IsCurrent: true));
        }

        Invariant.Check(LostKeys >= 0, $"a salvage has found {KeptKeys} keys in an index of {layers.NetKeys}");
        LostRanges = LostKeys == 0 ? [] : MergeOverlapping(corrupt.SelectMany(FindLostRanges));
    }

    public List<string> CorruptPaths { get; }

    public int KeptKeys { get; }

    /// <summary>The number of live keys that the index should contain (<c>NetKeys</c>), minus those that can still be read.</summary>
    public int LostKeys => _layers.NetKeys - KeptKeys;

    /// <summary>The ranges that contain all lost keys, in order. They can also contain keys that are kept.</summary>
    public List<KeyRange> LostRanges { get; }

    /// <summary>The kept keys whose values are corrupt.</summary>
    public List<LostKey> LostValues { get; } = [];

    private IEnumerable<SortedRun> Runs => _layers.All.OfType<SortedRun>();

    /// <summary>Verifies all SSTables of a snapshot's index. Returns null if they are intact.</summary>
    public static IndexSalvage? Find(KeyIndexRoot index)
    {
        // index.Older holds the layers of the LSM tree below the memtable. Verify yields one result for each block, which is null if the
        // block is corrupt.
        var corrupt = index.Older.Files.Distinct().Where(file => file.Verify().Contains(null)).ToList();
        return corrupt.Count == 0 ? null : new(index.Older, corrupt);
    }

    /// <summary>Describes a key range for the operator, such as "after a, before b".</summary>
    public static string Describe(KeyRange keys)
    {
        // A key followed by a zero byte is the smallest key after that key.
        var start = keys.From switch
        {
            [] => "from the first key",
            [_, .., 0] => $"after {LostKey.GetName(keys.From.AsSpan(..^1))}",
            _ => $"from {LostKey.GetName(keys.From)}",
        };
        var end = keys.To switch
        {
            null => "up to the last key",
            [_, .., 0] => $"up to {LostKey.GetName(keys.To.AsSpan(..^1))}",
            _ => $"before {LostKey.GetName(keys.To)}",
        };
        return $"{start}, {end}";
    }

    /// <summary>Lists the current versions of the kept keys, in key order.</summary>
    public IEnumerable<KeyVersion> ListKept()
    {
        var candidates = Runs.Select(run => run.Slices.SelectMany(slice => slice.File.ListIntactKeys().Where(key => IsIn(slice, key))));
        byte[]? previous = null;
        foreach (var key in SortedMerge.Read(candidates, ByteOrder.Instance.Compare))
        {
            if (previous is not null && previous.AsSpan().SequenceEqual(key)) continue;
            previous = key;
            if (TryFindLive(key) is { } version) yield return version;
        }

        static bool IsIn(SSTableSlice slice, byte[] key) => slice.Range.Contains(key);
    }

    /// <summary>
    /// Returns the location of a kept value, or of its repaired copy. Returns null if the value is stored inline in the index.
    /// </summary>
    public ValueReference? Locate(KeyVersion version) => ValueMover.Locate(_layers.Files[0].Store, version);

    public static bool HasIntactValue(KeyVersion version)
    {
        try
        {
            version.Read(fillsCache: false);
            return true;
        }
        catch (ValueUnavailableException)
        {
            return false;
        }
    }

    private static List<KeyRange> MergeOverlapping(IEnumerable<KeyRange> ranges)
    {
        List<KeyRange> joined = [];
        foreach (var range in ranges.Where(range => !range.IsEmpty).OrderBy(range => range.From, ByteOrder.Instance))
        {
            if (joined.Count > 0 && joined[^1].Overlaps(range)) joined[^1] = joined[^1].Union(range);
            else joined.Add(range);
        }

        return joined;
    }

    /// <summary>
    /// Returns the key ranges that a file's corrupt blocks cover. A head is a key's newest version in the file, and a slice is the part of
    /// the file that a sorted run uses.
    /// </summary>
    private IEnumerable<KeyRange> FindLostRanges(SSTable file)
    {
        var corrupt = file.FindCorruptHeads().ToList();
        foreach (var slice in Runs.SelectMany(run => run.Slices).Where(slice => slice.File == file))
        {
            foreach (var range in corrupt) yield return range.Intersect(slice.Range);

            // An unfinished merge can split a file between two versions of one key. The newest visible version of that key is then stored
            // among the file's older versions, so check it separately.
            var first = slice.Range.From;
            if (!slice.IsWhole && !CanFindHead(slice, first)) yield return new(first, KeyRange.After(first));
        }
    }

    private static bool CanFindHead(SSTableSlice slice, byte[] key)
    {
        try
        {
            slice.FindHead(key);
            return true;
        }
        catch (ValueUnavailableException)
        {
            return false;
        }
    }

    private KeyVersion? TryFindLive(byte[] key)
    {
        try
        {
            return _layers.FindLive(key);
        }
        catch (ValueUnavailableException)
        {
            return null;
        }
    }
}
