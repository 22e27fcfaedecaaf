namespace ActorQuorum.Fuzz.Tests.Running;

/// <summary>A decoder of untrusted input.</summary>
/// <param name="Name">The name, for reports.</param>
/// <param name="Samples">Valid inputs.</param>
/// <param name="Decode">Decodes an input, and uses the result.</param>
internal sealed record FuzzTarget(string Name, IReadOnlyList<byte[]> Samples, Action<byte[]> Decode)
{
    /// <summary>The documented exceptions for invalid inputs.</summary>
    public IReadOnlyList<Type> ExpectedExceptions { get; init; } = [];

    /// <summary>The memory in bytes that a decoder may allocate for each byte of input.</summary>
    public long BytesPerByte { get; init; } = 500;

    /// <summary>The memory in bytes that a decoder may always allocate.</summary>
    public long FixedBytes { get; init; } = 64 << 10;

    /// <summary>Tokens of a text format that the mutator occasionally inserts.</summary>
    public IReadOnlyList<byte[]> Tokens { get; init; } = [];

    /// <summary>Fixes the checksums of half of the inputs. Otherwise almost every input would fail checksum validation.</summary>
    public Action<byte[]>? Repair { get; init; }

    public override string ToString() => Name;
}
