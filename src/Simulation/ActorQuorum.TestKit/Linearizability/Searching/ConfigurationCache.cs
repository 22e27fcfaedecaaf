using System.Runtime.InteropServices;

namespace ActorQuorum.TestKit.Linearizability.Searching;

/// <summary>
/// The memoization table of the linearizability search (Lowe 2017). It stores the visited <i>configurations</i>: the set of operations
/// linearized so far, and the resulting model state. The order of those operations does not affect the rest of the search.
/// </summary>
/// <remarks>
/// Configuration A <i>covers</i> B if they are equal, or if B has only placed additional operations with an unknown outcome. B then need
/// not be searched, because such operations are optional, so A has every continuation that B has. All configurations share a few growing
/// collections, which avoids an allocation per configuration.
/// </remarks>
internal sealed class ConfigurationCache<TState>(IEqualityComparer<TState> states)
{
    /// <summary>The one-based index of the latest entry with each hash.</summary>
    private readonly Dictionary<ulong, int> _latest = [];
    private readonly List<Entry> _entries = [];
    private readonly List<ulong> _words = [];

    public int Count => _entries.Count;

    /// <summary>Adds a configuration. Returns false if a visited configuration already covers it.</summary>
    public bool Add(OperationSet placed, TState state)
    {
        var hash = placed.Hash ^ ((uint)(state is null ? 0 : states.GetHashCode(state)) * 0x9E3779B97F4A7C15);
        var latest = _latest.GetValueOrDefault(hash);
        for (var at = latest; at != 0; at = _entries[at - 1].Next)
        {
            var entry = _entries[at - 1];
            if (Covers(entry, placed) && states.Equals(entry.State, state)) return false;
        }

        _entries.Add(new(latest, _words.Count, placed.WindowBegin, placed.Window.Length, state));
        _latest[hash] = Count;
        _words.AddRange(placed.Window);
        _words.AddRange(placed.Unknown);
        return true;
    }

    private bool Covers(in Entry entry, OperationSet placed)
    {
        if (entry.WindowBegin != placed.WindowBegin || entry.WindowLength != placed.Window.Length) return false;
        var words = CollectionsMarshal.AsSpan(_words)[entry.Words..];
        if (!words[..entry.WindowLength].SequenceEqual(placed.Window)) return false;
        var unknown = words.Slice(entry.WindowLength, placed.Unknown.Length);
        for (var i = 0; i < unknown.Length; i++)
            if ((unknown[i] & ~placed.Unknown[i]) != 0) return false;
        return true;
    }

    /// <summary>A visited configuration.</summary>
    /// <param name="Next">The one-based index of the next entry with the same hash, or zero.</param>
    /// <param name="Words">
    /// Where the entry's bits start in the shared list: first the window, then the operations with an unknown outcome.
    /// </param>
    /// <param name="WindowBegin">
    /// The first word of the window: the part of the completed operations' bit set between the leading ones and the trailing zeros.
    /// </param>
    /// <param name="WindowLength">The number of words in the window.</param>
    /// <param name="State">The model state.</param>
    private readonly record struct Entry(int Next, int Words, int WindowBegin, int WindowLength, TState State);
}
