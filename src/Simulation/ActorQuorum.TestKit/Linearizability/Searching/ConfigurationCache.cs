namespace ActorQuorum.TestKit.Linearizability.Searching;

/// <summary>
/// The memoization table of the linearizability search (Lowe 2017). It stores the visited <i>configurations</i>: the set of operations
/// linearized so far, and the resulting model state. The order of those operations does not affect the rest of the search.
/// </summary>
/// <remarks>
/// Configuration A <i>covers</i> B if they are equal, or if B has only placed additional operations with an unknown outcome. B then need
/// not be searched, because such operations are optional, so A has every continuation that B has. This is a hand-written hash table over a
/// few growing arrays, which avoids an allocation per configuration.
/// </remarks>
internal sealed class ConfigurationCache<TState>(IEqualityComparer<TState> states)
{
    /// <summary>The one-based index of each bucket's first entry, or zero if the bucket is empty.</summary>
    private int[] _buckets = new int[64];
    private Entry[] _entries = new Entry[64];
    private ulong[] _words = new ulong[256];
    private int _wordCount;

    public int Count { get; private set; }

    /// <summary>Adds a configuration. Returns false if a visited configuration already covers it.</summary>
    public bool Add(OperationSet placed, TState state)
    {
        var hash = placed.Hash ^ ((uint)(state is null ? 0 : states.GetHashCode(state)) * 0x9E3779B97F4A7C15);
        for (var at = _buckets[GetBucket(hash)]; at != 0; at = _entries[at - 1].Next)
        {
            ref readonly var entry = ref _entries[at - 1];
            if (entry.Hash == hash && Covers(entry, placed) && states.Equals(entry.State, state)) return false;
        }

        if (Count == _entries.Length) Grow();
        ref var bucket = ref _buckets[GetBucket(hash)];
        _entries[Count] = new(hash, bucket, Store(placed), placed.WindowBegin, placed.Window.Length, state);
        bucket = ++Count;
        return true;
    }

    private int GetBucket(ulong hash) => (int)((hash ^ (hash >> 32)) & (ulong)(_buckets.Length - 1));

    private bool Covers(in Entry entry, OperationSet placed)
    {
        if (entry.WindowBegin != placed.WindowBegin || entry.WindowLength != placed.Window.Length) return false;
        if (!_words.AsSpan(entry.Words, entry.WindowLength).SequenceEqual(placed.Window)) return false;
        var unknown = _words.AsSpan(entry.Words + entry.WindowLength, placed.Unknown.Length);
        for (var i = 0; i < unknown.Length; i++)
            if ((unknown[i] & ~placed.Unknown[i]) != 0) return false;
        return true;
    }

    private int Store(OperationSet placed)
    {
        var window = placed.Window;
        var unknown = placed.Unknown;
        var end = _wordCount + window.Length + unknown.Length;
        if (end > _words.Length) Array.Resize(ref _words, Math.Max(end, 2 * _words.Length));
        window.CopyTo(_words.AsSpan(_wordCount));
        unknown.CopyTo(_words.AsSpan(_wordCount + window.Length));
        var begin = _wordCount;
        _wordCount = end;
        return begin;
    }

    private void Grow()
    {
        Array.Resize(ref _entries, 2 * _entries.Length);
        _buckets = new int[_entries.Length];
        for (var at = 1; at <= Count; at++)
        {
            ref var bucket = ref _buckets[GetBucket(_entries[at - 1].Hash)];
            _entries[at - 1].Next = bucket;
            bucket = at;
        }
    }

    /// <summary>A visited configuration.</summary>
    /// <param name="Hash">The hash of the completed operations and the state.</param>
    /// <param name="Next">The one-based index of the next entry in the bucket, or zero.</param>
    /// <param name="Words">
    /// Where the entry's bits start in the shared array: first the window, then the operations with an unknown outcome.
    /// </param>
    /// <param name="WindowBegin">
    /// The first word of the window: the part of the completed operations' bit set between the leading ones and the trailing zeros.
    /// </param>
    /// <param name="WindowLength">The number of words in the window.</param>
    /// <param name="State">The model state.</param>
    private record struct Entry(ulong Hash, int Next, int Words, int WindowBegin, int WindowLength, TState State);
}
