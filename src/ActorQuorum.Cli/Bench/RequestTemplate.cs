using System.Buffers.Binary;
using System.Text;
using ActorQuorum.Cli.Invocation;
using ActorQuorum.Cli.Keys;
using ActorQuorum.Etcd;
using Google.Protobuf;

namespace ActorQuorum.Cli.Bench;

/// <summary>
/// A pre-encoded HTTP/2 header block and gRPC message, which saves <c>aq bench</c> the CPU time of serializing each request. All requests
/// reuse these bytes and differ only in the key, which ends with a fixed-width decimal number.
/// </summary>
internal sealed class RequestTemplate
{
    public const int KeyDigits = 8;

    private const int GrpcPrefixBytes = 5;

    // The longest string whose length HPACK encodes in a single byte.
    private const int MaxTextBytes = 126;

    private readonly byte[] _message;
    private readonly int _digitsAt;

    private RequestTemplate(string path, string authority, string? token, bool isTls, IMessage request, ReadOnlySpan<byte> key)
    {
        HeaderBlock = EncodeHeaderBlock(path, authority, token, isTls);
        var body = request.ToByteArray();
        _message = new byte[GrpcPrefixBytes + body.Length];
        BinaryPrimitives.WriteInt32BigEndian(_message.AsSpan(1), body.Length);
        body.CopyTo(_message, GrpcPrefixBytes);
        _digitsAt = _message.AsSpan().IndexOf(key) + key.Length - KeyDigits;
    }

    /// <summary>The encoded header fields (HPACK without a dynamic table).</summary>
    public byte[] HeaderBlock { get; }

    public int MessageBytes => _message.Length;

    /// <summary>
    /// The number of bytes from the start of the message to the end of the key. These bytes must be sent in a single frame, because
    /// <see cref="CopyTo"/> fills in the key only in the first frame.
    /// </summary>
    public int HeadBytes => _digitsAt + KeyDigits;

    public static RequestTemplate Put(Keyspace keys, string authority, int valueBytes, string? token = null, bool isTls = false)
    {
        var key = keys.ToStoredKey(new string('0', KeyDigits));

        // The value consists of random letters, so that it is printable but does not compress well.
        var value = new byte[valueBytes];
        var random = new Random(1);
        foreach (ref var letter in value.AsSpan()) letter = (byte)random.Next('a', 'z' + 1);
        return new(
            "/etcdserverpb.KV/Put", authority, token, isTls, new PutRequest { Key = key, Value = ByteString.CopyFrom(value) }, key.Span);
    }

    public static RequestTemplate Get(Keyspace keys, string authority, bool isSerializable, string? token = null, bool isTls = false)
    {
        var key = keys.ToStoredKey(new string('0', KeyDigits));
        return new(
            "/etcdserverpb.KV/Range", authority, token, isTls, new RangeRequest { Key = key, Serializable = isSerializable }, key.Span);
    }

    /// <summary>
    /// Fills <paramref name="into"/> with the message bytes that start at offset <paramref name="from"/>. At offset 0, it also writes
    /// the digits of <paramref name="key"/>, so the span must be at least <see cref="HeadBytes"/> long.
    /// </summary>
    public void CopyTo(Span<byte> into, int from, int key)
    {
        _message.AsSpan(from, into.Length).CopyTo(into);
        if (from > 0) return;
        for (var at = HeadBytes - 1; at >= _digitsAt; at--, key /= 10) into[at] = (byte)('0' + (key % 10));
    }

    private static byte[] EncodeHeaderBlock(string path, string authority, string? token, bool isTls)
    {
        // Static table indexes (RFC 7541 appendix A): 3 is ":method POST", 6 is ":scheme http", 7 is ":scheme https", 4 is ":path", 1 is
        // ":authority" and 31 is "content-type". The bit 0x80 selects a whole field from the table, and 0x00 starts a field with a literal
        // name. An index above 14 is written as 0x0f followed by the remainder.
        var block = new List<byte> { 0x83, (byte)(isTls ? 0x87 : 0x86), 0x04 };
        AddText(block, path);
        block.Add(0x01);
        if (authority.Length > MaxTextBytes)
            throw CommandFailedException.Usage($"the address {authority} has more than {MaxTextBytes} characters.");
        AddText(block, authority);
        block.AddRange([0x0f, 31 - 15]);
        AddText(block, "application/grpc");
        block.Add(0x00);
        AddText(block, "te");
        AddText(block, "trailers");
        if (token is null) return [.. block];
        if (token.Length > MaxTextBytes)
            throw CommandFailedException.Usage(
                $"the user name is too long for `aq bench`: the token has more than {MaxTextBytes} characters.");
        block.Add(0x00);
        AddText(block, "authorization");
        AddText(block, token);
        return [.. block];
    }

    private static void AddText(List<byte> block, string text)
    {
        block.Add((byte)text.Length);
        block.AddRange(Encoding.ASCII.GetBytes(text));
    }
}
