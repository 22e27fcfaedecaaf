using ActorQuorum.Commands;

namespace ActorQuorum.Stores;

/// <summary>A range of keys. Keys are ordered byte by byte.</summary>
public sealed record StoreRange
{
    /// <summary>A single zero byte, which is the lowest key and, as the end of a range, etcd's notation for no upper bound.</summary>
    private static readonly byte[] s_zero = [0];
    private static readonly StoreRange s_empty = new(new byte[] { 1 }, new byte[] { 1 });

    private readonly Bytes _start;
    private readonly Bytes _end;

    /// <summary>Copies the bounds, because watches and paged reads use them long after their call.</summary>
    private StoreRange(ReadOnlyMemory<byte> start, ReadOnlyMemory<byte> end)
    {
        _start = start.ToArray();
        _end = end.ToArray();
    }

    /// <summary>All keys.</summary>
    public static StoreRange All { get; } = new(s_zero, s_zero);

    internal KeyInterval Interval => new(_start.Memory, _end.Memory);

    /// <summary>Returns a range with a single key.</summary>
    /// <param name="key">The key. It must not be empty.</param>
    /// <returns>The range.</returns>
    public static StoreRange Of(Bytes key) => new(EnsureNotEmpty(key).Memory, default);

    /// <summary>Returns a range that starts at a key and has no upper bound.</summary>
    /// <param name="first">The first key. It must not be empty.</param>
    /// <returns>The range.</returns>
    public static StoreRange From(Bytes first) => new(EnsureNotEmpty(first).Memory, s_zero);

    /// <summary>Returns the range from one key to another.</summary>
    /// <param name="first">The first key. It must not be empty.</param>
    /// <param name="end">The exclusive upper bound. It must not be empty.</param>
    /// <returns>The range. It is empty if <paramref name="end"/> is not greater than <paramref name="first"/>.</returns>
    public static StoreRange Between(Bytes first, Bytes end)
    {
        // etcd would treat an end of one zero byte as "no upper bound". Here it is the lowest possible key, so the range is empty.
        if (EnsureNotEmpty(end).Span.SequenceEqual(s_zero)) return s_empty;
        return new(EnsureNotEmpty(first).Memory, end.Memory);
    }

    /// <summary>Returns the range of all keys with a prefix.</summary>
    /// <param name="prefix">The prefix. An empty prefix means all keys.</param>
    /// <returns>The range.</returns>
    public static StoreRange StartingWith(Bytes prefix)
    {
        if (prefix.IsEmpty) return All;
        var end = prefix.Span.TrimEnd((byte)0xFF).ToArray();
        if (end.Length == 0) return From(prefix);
        end[^1]++;
        return new(prefix.Memory, end);
    }

    private static Bytes EnsureNotEmpty(Bytes key) =>
        key.IsEmpty ? throw new ArgumentException("The key must not be empty.", nameof(key)) : key;
}
