using ActorQuorum.Core;

namespace ActorQuorum.TestKit.Linearizability.Searching;

/// <summary>
/// A bit set of the operations that the linearizability search has placed so far, with separate bits for completed operations and for those
/// with an unknown outcome.
/// </summary>
/// <remarks>
/// Completed operations are added roughly in time order, so the leading words are all ones and the trailing words are all zeros, and only
/// the <see cref="Window"/> between them needs to be compared. The hash covers the completed operations and is updated incrementally
/// (Zobrist hashing).
/// </remarks>
internal sealed class OperationSet(int completed, int unknown)
{
    private readonly ulong[] _completed = new ulong[(completed + 63) / 64];
    private readonly ulong[] _unknown = new ulong[(unknown + 63) / 64];
    private int _begin;
    private int _end;

    public ulong Hash { get; private set; }

    /// <summary>The index of the window's first word. All earlier words are full.</summary>
    public int WindowBegin => _begin;

    public ReadOnlySpan<ulong> Window => _begin < _end ? _completed.AsSpan(_begin, _end - _begin) : [];

    public ReadOnlySpan<ulong> Unknown => _unknown;

    public bool HasUnknown(int index) => (_unknown[index >> 6] & Bit(index)) != 0;

    public void ToggleUnknown(int index) => _unknown[index >> 6] ^= Bit(index);

    public void Add(int index)
    {
        _completed[index >> 6] |= Bit(index);
        Hash ^= ZobristKey(index);
        _end = Math.Max(_end, (index >> 6) + 1);
        while (_begin < _completed.Length && _completed[_begin] == ulong.MaxValue) _begin++;
    }

    public void Remove(int index)
    {
        _completed[index >> 6] &= ~Bit(index);
        Hash ^= ZobristKey(index);
        _begin = Math.Min(_begin, index >> 6);
        while (_end > 0 && _completed[_end - 1] == 0) _end--;
    }

    private static ulong Bit(int index) => 1UL << (index & 63);

    /// <summary>Returns a pseudorandom word for each operation.</summary>
    private static ulong ZobristKey(int index) => new SplitMix64((ulong)index).Next();
}
