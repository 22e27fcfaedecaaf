using System.Text;

namespace ActorQuorum;

/// <summary>
/// A key, a value or a payload. Strings (as UTF-8), byte arrays and <see cref="ReadOnlyMemory{T}"/> convert to it implicitly.
/// </summary>
/// <remarks>Store calls, ranges and transactions copy the bytes before they return, so you can reuse an array immediately.</remarks>
public readonly struct Bytes : IEquatable<Bytes>
{
    /// <summary>Wraps memory without copying it. A method that keeps the bytes copies them before it returns.</summary>
    /// <param name="memory">The bytes.</param>
    public Bytes(ReadOnlyMemory<byte> memory) => Memory = memory;

    /// <summary>The bytes as memory.</summary>
    public ReadOnlyMemory<byte> Memory { get; }

    /// <summary>The bytes as a span.</summary>
    public ReadOnlySpan<byte> Span => Memory.Span;

    /// <summary>The number of bytes.</summary>
    public int Length => Memory.Length;

    /// <summary>Whether there are no bytes.</summary>
    public bool IsEmpty => Memory.IsEmpty;

    /// <summary>Encodes a string as UTF-8.</summary>
    /// <param name="text">The string.</param>
    public static implicit operator Bytes(string text) => FromString(text);

    /// <summary>Wraps an array without copying it.</summary>
    /// <param name="array">The array.</param>
    public static implicit operator Bytes(byte[] array) => new(array);

    /// <summary>Wraps memory without copying it.</summary>
    /// <param name="memory">The memory.</param>
    public static implicit operator Bytes(ReadOnlyMemory<byte> memory) => new(memory);

    /// <summary>Determines whether two values have the same content.</summary>
    /// <param name="left">The first value.</param>
    /// <param name="right">The second value.</param>
    public static bool operator ==(Bytes left, Bytes right) => left.Equals(right);

    /// <summary>Determines whether two values have different content.</summary>
    /// <param name="left">The first value.</param>
    /// <param name="right">The second value.</param>
    public static bool operator !=(Bytes left, Bytes right) => !left.Equals(right);

    /// <summary>Encodes a string as UTF-8.</summary>
    /// <param name="text">The string.</param>
    /// <returns>The bytes.</returns>
    public static Bytes FromString(string text)
    {
        ArgumentNullException.ThrowIfNull(text);
        return new(Encoding.UTF8.GetBytes(text));
    }

    /// <summary>Copies the bytes to a new array.</summary>
    /// <returns>The array.</returns>
    public byte[] ToArray() => Memory.ToArray();

    /// <inheritdoc/>
    public bool Equals(Bytes other) => Span.SequenceEqual(other.Span);

    /// <inheritdoc/>
    public override bool Equals(object? obj) => obj is Bytes other && Equals(other);

    /// <inheritdoc/>
    public override int GetHashCode()
    {
        var hash = default(HashCode);
        hash.AddBytes(Span);
        return hash.ToHashCode();
    }

    /// <summary>Decodes the bytes as UTF-8. Invalid sequences are replaced with U+FFFD.</summary>
    /// <returns>The string.</returns>
    public override string ToString() => Encoding.UTF8.GetString(Span);
}
