using System.Runtime.InteropServices;
using ActorQuorum.Platform;
using ActorQuorum.Platform.Files;

namespace ActorQuorum.Durability.Values;

/// <summary>The location, length and checksum of a value on disk, and the source that can read it.</summary>
internal readonly record struct ValueReference(ValueSource Source, long Location, int Length, uint Crc);

/// <summary>Reads the values that are not in memory.</summary>
internal abstract class ValueSource
{
    /// <summary>Fills <paramref name="into"/> with the value. Bytes from a file are verified. Any thread can call this.</summary>
    /// <param name="value">The value.</param>
    /// <param name="into">A buffer of the value's length.</param>
    /// <param name="fillsCache">Whether to cache the value. Pass false for a full scan, which would evict frequently used values.</param>
    /// <exception cref="ValueUnavailableException">The value cannot be read now.</exception>
    public abstract void Read(StoredValue value, Span<byte> into, bool fillsCache);

    /// <summary>Prefetches the first bytes of several cached values into the CPU cache.</summary>
    public virtual void Prefetch(ReadOnlySpan<long> locations)
    {
    }
}

/// <summary>
/// The value of one version of a key, wherever it is stored. A value starts in memory. A large one is later moved to a value file, and
/// garbage collection can move it again, but its bytes never change.
/// </summary>
/// <remarks>
/// One thread moves a value, and any thread can read it. This is a base class of <c>KeyVersion</c> rather than a field, because a
/// separate object for each value would cost a quarter more memory.
/// </remarks>
internal abstract class StoredValue
{
    /// <summary>The number of values whose loads <see cref="Prefetch"/> overlaps.</summary>
    public const int PrefetchedValues = 32;

    /// <summary>
    /// A value of at least this size that nearly fills the array it arrived in keeps that array, instead of being copied.
    /// </summary>
    private const int LargeBytes = 16 << 10;

    /// <summary>Defines "nearly fills" for <see cref="LargeBytes"/>: the array may be up to 1/16 longer than the value.</summary>
    private const int SlackDivisor = 16;

    /// <summary>
    /// Where the bytes are: a <c>byte[]</c>, the <see cref="ValueSource"/> that reads them from disk, or another <see cref="StoredValue"/>
    /// whose bytes this one shares.
    /// </summary>
    private volatile object _holder;
    private long _location;
    private uint _crc;

    /// <summary>The offset of the value in its array.</summary>
    private ushort _start;

    /// <summary>Creates an empty value, for <see cref="Initialize"/>.</summary>
    protected StoredValue() => _holder = Array.Empty<byte>();

    protected StoredValue(in ValueReference reference) =>
        (_holder, _location, ValueLength, _crc) = (reference.Source, reference.Location, reference.Length, reference.Crc);

    /// <summary>Shares the bytes of another value, without reading them. The two then move together.</summary>
    protected StoredValue(StoredValue other) => (_holder, _start, ValueLength) = (other.Origin ?? other, other._start, other.ValueLength);

    /// <summary>
    /// Compares values by the version that they belong to, because each read of an SSTable creates new objects for the same values.
    /// </summary>
    public static IEqualityComparer<StoredValue> Identity { get; } =
        EqualityComparer<StoredValue>.Create((left, right) => left!.IsSame(right), value => value.OwnerHash);

    public int ValueLength { get; private set; }

    /// <summary>The bytes. Getting them can read the disk.</summary>
    /// <exception cref="ValueUnavailableException">The value cannot be read now.</exception>
    public ReadOnlyMemory<byte> Value => Read(fillsCache: true);

    /// <summary>The location on disk, or null while the value is in memory.</summary>
    public ValueReference? Reference =>
        _holder is ValueSource source ? new(source, Volatile.Read(ref _location), ValueLength, _crc) : Origin?.Reference;

    /// <summary>The checksum of the bytes. Getting it never reads the disk.</summary>
    public uint Crc => _holder is byte[] bytes ? Crc32C.Append(0, bytes.AsSpan(_start, ValueLength)) : Origin?.Crc ?? _crc;

    /// <summary>A hash of the key version that this value belongs to, for <see cref="Identity"/>.</summary>
    protected virtual int OwnerHash => 0;

    /// <summary>The value whose bytes this one shares, or null.</summary>
    private StoredValue? Origin => _holder as StoredValue;

    /// <summary>The byte array or the <see cref="ValueSource"/>, after following a link to a shared value.</summary>
    private object Holder => _holder is var holder && holder is StoredValue origin ? origin._holder : holder;

    /// <summary>
    /// Prefetches values into the CPU cache before they are read. Each would otherwise stall twice, on its cache slot and on its bytes.
    /// </summary>
    public static void Prefetch<T>(ReadOnlySpan<T> values)
        where T : StoredValue
    {
        Span<long> locations = stackalloc long[PrefetchedValues];
        while (values.Length > 1)
        {
            var group = values[..Math.Min(values.Length, PrefetchedValues)];
            values = values[group.Length..];
            ValueSource? source = null;
            var count = 0;
            foreach (var value in group)
            {
                if (value._holder is not ValueSource holder) continue;
                source = holder;
                locations[count++] = value._location;
            }

            source?.Prefetch(locations[..count]);
        }
    }

    public virtual bool IsSame(StoredValue? other) => ReferenceEquals(this, other);

    /// <inheritdoc cref="Value"/>
    public ReadOnlyMemory<byte> Read(bool fillsCache)
    {
        var holder = Holder;
        if (holder is not ValueSource source) return new((byte[])holder, _start, ValueLength);
        var bytes = GC.AllocateUninitializedArray<byte>(ValueLength);
        source.Read(this, bytes, fillsCache);
        return bytes;
    }

    /// <exception cref="ValueUnavailableException">The value cannot be read now.</exception>
    public void CopyTo(Span<byte> into, bool fillsCache = true)
    {
        var holder = Holder;
        if (holder is ValueSource source) source.Read(this, into, fillsCache);
        else ((byte[])holder).AsSpan(_start, ValueLength).CopyTo(into);
    }

    /// <summary>Compares the bytes without allocating.</summary>
    /// <exception cref="ValueUnavailableException">The value cannot be read now.</exception>
    public int CompareTo(ReadOnlySpan<byte> other)
    {
        if (Holder is byte[] bytes) return bytes.AsSpan(_start, ValueLength).SequenceCompareTo(other);
        var buffer = BufferPool.Rent(ValueLength);
        try
        {
            CopyTo(buffer.AsSpan(0, ValueLength));
            return buffer.AsSpan(0, ValueLength).SequenceCompareTo(other);
        }
        finally
        {
            BufferPool.Return(buffer);
        }
    }

    /// <summary>Points the value to a copy that has been written to disk, and releases the bytes in memory.</summary>
    public void MoveTo(ValueSource source, long location)
    {
        var owner = Origin ?? this;
        owner._crc = Crc;
        Volatile.Write(ref owner._location, location);
        owner._holder = source;
    }

    /// <summary>
    /// Sets the bytes. They are copied unless they (nearly) fill their array, because a slice would keep the whole array alive.
    /// </summary>
    /// <param name="bytes">The value.</param>
    /// <param name="sharesArray">Whether to keep a slice without copying it. It must start within the array's first 64 KiB.</param>
    protected void Initialize(ReadOnlyMemory<byte> bytes, bool sharesArray)
    {
        var slackBytes = bytes.Length < LargeBytes ? 0 : Math.Min(bytes.Length / SlackDivisor, ushort.MaxValue);
        var isKept = MemoryMarshal.TryGetArray(bytes, out var part) && (sharesArray || part.Array?.Length <= bytes.Length + slackBytes);
        (_holder, _start) = isKept ? (part.Array!, checked((ushort)part.Offset)) : (bytes.ToArray(), default);
        ValueLength = bytes.Length;
    }
}
