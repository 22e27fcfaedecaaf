using System.Buffers;
using System.Globalization;
using System.Text;
using ActorQuorum.Etcd;
using Google.Protobuf;

namespace ActorQuorum.Locks;

/// <summary>Tells the keys of candidates from other keys below NAME/, such as data or the candidates for the lock NAME/PART.</summary>
internal static class CandidateKey
{
    // A generated lease id has this many hexadecimal digits.
    private const int MinIdDigits = 14;
    private const int MaxIdDigits = 16;

    // The length of the longest LEASE-NUMBER.
    private const int MaxSuffixBytes = (2 * MaxIdDigits) + 1;

    // Earlier releases count from 1, so their numbers never have this bit.
    private const ulong HasLimit = 1UL << 63;
    private const int LimitShift = 32;

    private static readonly SearchValues<char> s_hexDigits = SearchValues.Create("0123456789abcdef");

    /// <summary>Whether a key below NAME/ belongs to a candidate for <paramref name="name"/>.</summary>
    public static bool Matches(ByteString name, KeyValue key) => Matches(name, key.Key.Span, key.Lease);

    /// <inheritdoc cref="Matches(ByteString, KeyValue)"/>
    public static bool Matches(ByteString name, ReadOnlySpan<byte> key, long lease) =>
        key.LastIndexOf((byte)'/') == name.Length && IsNamedAfter(key, lease);

    /// <summary>Whether a key has a lease, and the key's last part is a lease id in a form that some client writes.</summary>
    public static bool IsNamedAfter(ReadOnlySpan<byte> key, long lease)
    {
        var suffix = key[(key.LastIndexOf((byte)'/') + 1)..];
        if (lease == 0 || suffix.Length is 0 or > MaxSuffixBytes) return false;
        var id = Encoding.Latin1.GetString(suffix);

        // The .NET locks append a number.
        if (id.IndexOf('-', 1) is > 0 and var dash)
        {
            if (!IsHex(id.AsSpan(dash + 1))) return false;
            id = id[..dash];
        }

        // A leader can move its key to another lease, so any generated id counts. Go writes a sign, and etcd3 for Node.js writes decimals.
        return (id.Length is >= MinIdDigits and <= MaxIdDigits && IsHex(id))
            || id == lease.ToString("x", CultureInfo.InvariantCulture)
            || (lease < 0 && id == "-" + unchecked(-lease).ToString("x", CultureInfo.InvariantCulture))
            || id == lease.ToString(CultureInfo.InvariantCulture);
    }

    /// <summary>Whether a candidate shares the lock with other readers.</summary>
    public static bool IsOfReader(ReadOnlySpan<byte> key) => key[(key.LastIndexOf((byte)'/') + 1)..].IndexOf("-0"u8) > 0;

    /// <summary>
    /// Returns the part of a key after its lease. A reader's number begins with a zero. Any other has the limit of holders in its upper
    /// half, because earlier releases accept only one number of up to 16 digits.
    /// </summary>
    public static string CreateEnding(long number, LockSharing sharing)
    {
        if (sharing.IsReader) return string.Create(CultureInfo.InvariantCulture, $"-0{number:x}");
        var withLimit = HasLimit | ((ulong)sharing.MaxHolders << LimitShift) | unchecked((uint)number);
        return string.Create(CultureInfo.InvariantCulture, $"-{withLimit:x}");
    }

    /// <summary>Returns how many holders a candidate allows, including itself. A reader allows no holder of another kind.</summary>
    /// <remarks>Up to version 0.11, locks and semaphores have the same keys. Such a key takes a place, and sets no limit.</remarks>
    public static int GetMaxHolders(ReadOnlySpan<byte> key)
    {
        var suffix = key[(key.LastIndexOf((byte)'/') + 1)..];
        var dash = suffix.LastIndexOf((byte)'-');
        if (dash <= 0 || IsOfReader(key)) return 1;
        if (!ulong.TryParse(suffix[(dash + 1)..], NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out var number)) return 1;
        return number < HasLimit ? int.MaxValue : (int)((number - HasLimit) >> LimitShift);
    }

    private static bool IsHex(ReadOnlySpan<char> text) => !text.IsEmpty && !text.ContainsAnyExcept(s_hexDigits);
}
