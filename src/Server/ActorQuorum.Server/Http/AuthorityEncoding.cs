using System.Text;

namespace ActorQuorum.Server.Http;

/// <summary>
/// A header decoder for Kestrel that reduces the HTTP/2 <c>:authority</c> header to a single host:port, because Kestrel rejects anything
/// else. etcdctl 3.4 sends a URL for some commands, and gRPC's C library sends the whole list for a target such as <c>ipv4:A,B</c>,
/// sometimes percent-encoded.
/// </summary>
internal sealed class AuthorityEncoding : Encoding
{
    private static readonly AuthorityEncoding s_instance = new();

    private static ReadOnlySpan<byte> EndOfScheme => "://"u8;

    /// <summary>Returns null to use Kestrel's default encoding.</summary>
    public static Encoding? ForHeader(string header) => header == ":authority" ? s_instance : null;

    public override int GetCharCount(byte[] bytes, int index, int count) => GetFirstHost(bytes.AsSpan(index, count)).Length;

    public override int GetChars(byte[] bytes, int byteIndex, int byteCount, char[] chars, int charIndex) =>
        Latin1.GetChars(GetFirstHost(bytes.AsSpan(byteIndex, byteCount)), chars.AsSpan(charIndex));

    // Kestrel calls these two pointer overloads, whose base implementations would allocate arrays for every request.
    public override unsafe int GetCharCount(byte* bytes, int count) => GetFirstHost(new(bytes, count)).Length;

    public override unsafe int GetChars(byte* bytes, int byteCount, char* chars, int charCount) =>
        Latin1.GetChars(GetFirstHost(new(bytes, byteCount)), new Span<char>(chars, charCount));

    public override int GetMaxCharCount(int byteCount) => byteCount;

    public override int GetByteCount(char[] chars, int index, int count) => Latin1.GetByteCount(chars, index, count);

    public override int GetBytes(char[] chars, int charIndex, int charCount, byte[] bytes, int byteIndex) =>
        Latin1.GetBytes(chars, charIndex, charCount, bytes, byteIndex);

    public override int GetMaxByteCount(int charCount) => Latin1.GetMaxByteCount(charCount);

    private static ReadOnlySpan<byte> GetFirstHost(ReadOnlySpan<byte> authority)
    {
        if (authority.IndexOf(EndOfScheme) is >= 0 and var start) authority = authority[(start + EndOfScheme.Length)..];
        return authority.IndexOfAny(",%"u8) is >= 0 and var end ? authority[..end] : authority;
    }
}
