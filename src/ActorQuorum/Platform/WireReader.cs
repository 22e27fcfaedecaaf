using System.Buffers.Binary;
using System.Runtime.CompilerServices;

namespace ActorQuorum.Platform;

/// <summary>
/// Reads protobuf fields in place, unlike the generated parsers, which copy every byte field. Malformed input does not throw: it sets
/// <see cref="IsMalformed"/>, and no more fields are returned.
/// </summary>
internal ref struct WireReader(ReadOnlySpan<byte> bytes)
{
    // The maximum nesting depth of protobuf groups. The generated parsers have the same limit.
    private const int GroupDepthLimit = 100;

    private readonly ReadOnlySpan<byte> _bytes = bytes;
    private int _position;

    public readonly int Position => _position;

    /// <summary>
    /// The tag of the current field: the field number shifted left by three bits, and the wire type in the low three bits.
    /// </summary>
    public uint Tag { get; private set; }

    /// <summary>Whether the bytes are not a valid protobuf message.</summary>
    public bool IsMalformed { get; private set; }

    public static uint MakeTag(int field, WireType type) => ((uint)field << 3) | (uint)type;

    /// <summary>
    /// Whether a message has more than <paramref name="maxFields"/> fields. This check protects the generated parsers, which copy the
    /// previous content of a oneof field each time the field is repeated. A crafted 1 MB request could make them copy more than 100 GB.
    /// </summary>
    public static bool ExceedsFieldCount(ReadOnlySpan<byte> message, int maxFields)
    {
        var reader = new WireReader(message);
        for (var count = 0; reader.Next(); reader.Skip())
        {
            if (++count > maxFields)
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>Advances to the next field. Returns false at the end, or if the message is malformed.</summary>
    public bool Next()
    {
        if (IsMalformed || _position == _bytes.Length)
        {
            return false;
        }

        Tag = (uint)Varint();
        if (!IsMalformed && Tag >> 3 == 0)
        {
            IsMalformed = true;
        }

        return !IsMalformed;
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public ulong Varint()
    {
        if ((uint)_position >= (uint)_bytes.Length || _bytes[_position] >= 0x80) return ReadLongVarint();
        return _bytes[_position++];
    }

    public long Number() => unchecked((long)Varint());

    public ulong Fixed64()
    {
        Advance(sizeof(ulong));
        return IsMalformed ? 0 : BinaryPrimitives.ReadUInt64LittleEndian(_bytes[(_position - sizeof(ulong))..]);
    }

    public bool Bool() => Varint() != 0;

    /// <summary>Reads a bytes field as a slice of <paramref name="message"/>, which must be the buffer that is being read.</summary>
    public ReadOnlyMemory<byte> Bytes(ReadOnlyMemory<byte> message)
    {
        var length = (int)(uint)Varint();
        Advance(length);
        return IsMalformed ? default : message.Slice(_position - length, length);
    }

    /// <summary>Skips the current field. A newer client can send fields that this server does not know.</summary>
    public void Skip() => Skip(0);

    private ulong ReadLongVarint()
    {
        IsMalformed |= !Etcd.Varint.TryRead(_bytes, ref _position, out var value);
        return value;
    }

    private void Skip(int depth)
    {
        switch ((WireType)(Tag & 7))
        {
            case WireType.Varint:
                Varint();
                break;
            case WireType.Fixed64:
                Advance(8);
                break;
            case WireType.Length:
                Advance((int)(uint)Varint());
                break;
            case WireType.StartGroup when depth < GroupDepthLimit:
                SkipGroup(depth);
                break;
            case WireType.Fixed32:
                Advance(4);
                break;
            default:
                IsMalformed = true;
                break;
        }
    }

    private void SkipGroup(int depth)
    {
        var end = Tag - (uint)WireType.StartGroup + (uint)WireType.EndGroup;
        while (Next())
        {
            if (Tag == end)
            {
                return;
            }

            Skip(depth + 1);
        }

        IsMalformed = true;
    }

    private void Advance(int length)
    {
        if (IsMalformed || (uint)length > (uint)(_bytes.Length - _position))
        {
            IsMalformed = true;
            return;
        }

        _position += length;
    }
}

/// <summary>The encoding of a protobuf field's value.</summary>
internal enum WireType
{
    Varint = 0,

    Fixed64 = 1,

    /// <summary>A length-delimited value.</summary>
    Length = 2,

    StartGroup = 3,

    EndGroup = 4,

    Fixed32 = 5,
}
