using System.Text;

namespace ActorQuorum.Server.Http;

/// <summary>
/// Strips the scheme from the HTTP/2 <c>:authority</c> header. For some commands, etcdctl 3.4 sends a full URL instead of host:port,
/// and Kestrel would reject it.
/// </summary>
internal sealed class AuthorityEncoding : Encoding
{
    private static readonly AuthorityEncoding s_instance = new();

    private static ReadOnlySpan<byte> EndOfScheme => "://"u8;

    /// <summary>Returns null to use Kestrel's default encoding.</summary>
    public static Encoding? ForHeader(string header) => header == ":authority" ? s_instance : null;

    public override int GetCharCount(byte[] bytes, int index, int count) => StripScheme(bytes.AsSpan(index, count)).Length;

    public override int GetChars(byte[] bytes, int byteIndex, int byteCount, char[] chars, int charIndex) =>
        Latin1.GetChars(StripScheme(bytes.AsSpan(byteIndex, byteCount)), chars.AsSpan(charIndex));

    public override int GetMaxCharCount(int byteCount) => byteCount;

    public override int GetByteCount(char[] chars, int index, int count) => Latin1.GetByteCount(chars, index, count);

    public override int GetBytes(char[] chars, int charIndex, int charCount, byte[] bytes, int byteIndex) =>
        Latin1.GetBytes(chars, charIndex, charCount, bytes, byteIndex);

    public override int GetMaxByteCount(int charCount) => Latin1.GetMaxByteCount(charCount);

    private static ReadOnlySpan<byte> StripScheme(ReadOnlySpan<byte> authority) =>
        authority.IndexOf(EndOfScheme) is >= 0 and var end ? authority[(end + EndOfScheme.Length)..] : authority;
}
