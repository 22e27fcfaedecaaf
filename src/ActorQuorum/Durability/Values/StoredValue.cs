using System.Runtime.InteropServices;
using ActorQuorum.Platform;
using ActorQuorum.Platform.Files;

namespace ActorQuorum.Durability.Values;

/// <summary>Where a value is on the disk, and what to expect there.</summary>
internal readonly record struct ValueReference(ValueSource Source, long Location, int Length, uint Crc);

/// <summary>Reads the values that are not in memory.</summary>
internal abstract class ValueSource
{
    /// <summary>Fills <paramref name="into"/> with the value. Bytes from a file are verified. Any thread can call this.</summary>
    /// <param name="value">The value.</param>
    /// <param name="into">A buffer of the value's length.</param>
    /// <param name="keeps">Whether to cache the value. A scan of the whole store would displace the values that are in use.</param>
    /// <exception cref="ValueUnavailableException">The value cannot be read now.</exception>
    public abstract void Read(StoredValue value, Span<byte> into, bool keeps);

    /// <summary>Brings the beginnings of cached values near the processor, all at once.</summary>
    public virtual void Prefetch(ReadOnlySpan<long> locations)
    {
    }
}

/// <summary>
/// A value that begins in memory, and can move to a file and from one file to another. Its bytes never change. One thread moves it, and
/// any thread can read it. This is a base class, because a separate object for each value would cost a quarter more memory.
/// </summary>
internal abstract class StoredValue
{
    private const int PrefetchedValues = 32;

    /// <summary>A value of this size keeps the array of its command, if it nearly fills it.</summary>
    private const int LargeBytes = 16 << 10;
    private const int SlackDivisor = 16;

    /// <summary>The bytes, the <see cref="ValueSource"/> that has them, or the value whose bytes this one shares.</summary>
    private volatile object _holder;
    private long _location;
    private uint _crc;
    private ushort _start;

    /// <summary>Creates an empty value, for <see cref="Initialize"/>.</summary>
    protected StoredValue() => _holder = Array.Empty<byte>();

    protected StoredValue(in ValueReference reference) =>
        (_holder, _location, ValueLength, _crc) = (reference.Source, reference.Location, reference.Length, reference.Crc);

    /// <summary>Shares the bytes of another value, without reading them. The two then move together.</summary>
    protected StoredValue(StoredValue other) => (_holder, _start, ValueLength) = (other.Origin ?? other, other._start, other.ValueLength);

    /// <summary>Each read of an index file creates new objects for the same values. This comparer recognizes them.</summary>
    public static IEqualityComparer<StoredValue> Identity { get; } =
        EqualityComparer<StoredValue>.Create((left, right) => left!.IsSame(right), value => value.OwnerHash);

    public int ValueLength { get; private set; }

    /// <summary>The bytes. Getting them can read the disk.</summary>
    /// <exception cref="ValueUnavailableException">The value cannot be read now.</exception>
    public ReadOnlyMemory<byte> Value => Read(keeps: true);

    /// <summary>The place on the disk, or null while the value is in memory.</summary>
    public ValueReference? Reference =>
        _holder is ValueSource source ? new(source, Volatile.Read(ref _location), ValueLength, _crc) : Origin?.Reference;

    /// <summary>The checksum of the bytes. Getting it never reads the disk.</summary>
    public uint Crc => _holder is byte[] bytes ? Crc32C.Append(0, bytes.AsSpan(_start, ValueLength)) : Origin?.Crc ?? _crc;

    protected virtual int OwnerHash => 0;

    private StoredValue? Origin => _holder as StoredValue;

    /// <summary>The bytes, or their source.</summary>
    private object Holder => _holder is var holder && holder is StoredValue origin ? origin._holder : holder;

    /// <summary>Prepares the reading of many values. Each would otherwise wait twice for the main memory.</summary>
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
    public ReadOnlyMemory<byte> Read(bool keeps)
    {
        var holder = Holder;
        if (holder is not ValueSource source) return new((byte[])holder, _start, ValueLength);
        var bytes = GC.AllocateUninitializedArray<byte>(ValueLength);
        source.Read(this, bytes, keeps);
        return bytes;
    }

    /// <exception cref="ValueUnavailableException">The value cannot be read now.</exception>
    public void CopyTo(Span<byte> into)
    {
        var holder = Holder;
        if (holder is ValueSource source) source.Read(this, into, keeps: true);
        else ((byte[])holder).AsSpan(_start, ValueLength).CopyTo(into);
    }

    /// <summary>Compares the bytes, and leaves no garbage.</summary>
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

    /// <summary>Points to a copy that has been written. The bytes in memory become garbage.</summary>
    public void MoveTo(ValueSource source, long location)
    {
        var owner = Origin ?? this;
        owner._crc = Crc;
        Volatile.Write(ref owner._location, location);
        owner._holder = source;
    }

    /// <summary>Copies the bytes, unless they fill their array. A part of an array would keep the rest in memory.</summary>
    /// <param name="bytes">The value.</param>
    /// <param name="sharesArray">Whether to keep a part without copying it. It must start within the first 64 KiB.</param>
    protected void Initialize(ReadOnlyMemory<byte> bytes, bool sharesArray)
    {
        var slackBytes = bytes.Length < LargeBytes ? 0 : Math.Min(bytes.Length / SlackDivisor, ushort.MaxValue);
        var isKept = MemoryMarshal.TryGetArray(bytes, out var part) && (sharesArray || part.Array?.Length <= bytes.Length + slackBytes);
        (_holder, _start) = isKept ? (part.Array!, checked((ushort)part.Offset)) : (bytes.ToArray(), default);
        ValueLength = bytes.Length;
    }
}
