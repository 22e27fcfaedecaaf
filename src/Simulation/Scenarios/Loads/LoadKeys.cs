using System.Globalization;
using System.Text;
using ActorQuorum.Core;
using ActorQuorum.Etcd;
using Google.Protobuf;

namespace ActorQuorum.Proofs.Loads;

/// <summary>
/// Maps key numbers to the keys of one <see cref="LoadGenerator"/> writer. A key is <c>load/WRITER/GROUP/</c> followed by 16 hex digits and
/// padding, in either order. The group is one hex digit, so that a short range delete can remove a sixteenth of the keys.
/// </summary>
internal sealed class LoadKeys(LoadShape shape, int writer)
{
    /// <summary>The prefix of all writers' keys.</summary>
    public const string Prefix = "load/";

    public const int Groups = 16;

    /// <summary>The maximum encoding overhead of a put with a lease inside a transaction.</summary>
    public const int OperationOverheadBytes = 28;

    private const int NumberBytes = 16;

    private readonly bool _isOrdered = shape.Writers[writer] == LoadKind.Queue;

    public ByteString Get(long number)
    {
        var random = new SplitMix64(shape.Seed + (ulong)number);
        var name = _isOrdered ? (ulong)number : random.Next();
        var key = new byte[shape.KeyBytes];
        var rest = key.AsSpan(Encoding.ASCII.GetBytes(GetPrefix(GetGroup(number)), key));
        if (shape.HasCommonPrefix) rest.Fill((byte)'x');
        else FillWithLetters(rest, random);
        var digits = shape.HasCommonPrefix ? rest[^NumberBytes..] : rest[..NumberBytes];
        name.TryFormat(digits, out _, "x16", CultureInfo.InvariantCulture);
        return UnsafeByteOperations.UnsafeWrap(key);
    }

    /// <summary>The keys of a queue are all in the last group, so that they stay in order.</summary>
    public int GetGroup(long number) => _isOrdered ? Groups - 1 : (int)(number % Groups);

    /// <summary>Deletes the groups from <paramref name="first"/> to <paramref name="last"/>, inclusive.</summary>
    public DeleteRangeRequest DeleteGroups(int first, int last) => new()
    {
        Key = ByteString.CopyFromUtf8(GetPrefix(first)),
        RangeEnd = ByteString.CopyFromUtf8(GetPrefix(last) + "~"),
    };

    public static void FillWithLetters(Span<byte> bytes, SplitMix64 random)
    {
        ulong bits = 0;
        for (var i = 0; i < bytes.Length; i++)
        {
            bits = i % 16 == 0 ? random.Next() : bits >> 4;
            bytes[i] = (byte)('a' + (bits & 15));
        }
    }

    private string GetPrefix(int group) => $"{Prefix}{writer}/{group:x}/";
}
