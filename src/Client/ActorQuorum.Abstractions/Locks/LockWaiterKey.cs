using System.Buffers;
using System.Globalization;
using System.Text;
using ActorQuorum.Etcd;
using ActorQuorum.Stores;
using Google.Protobuf;

namespace ActorQuorum.Locks;

/// <summary>
/// The format of the keys in the queue of a lock or an election. It distinguishes waiters' keys from other keys under NAME/, such as
/// application data or the waiters of a nested lock NAME/PART.
/// </summary>
/// <remarks>
/// etcd's clients write NAME/LEASE. <see cref="QuorumLocks"/> shares one lease among many locks, so it writes NAME/LEASE-NUMBER, where
/// NUMBER also encodes whether the waiter is a reader and how many holders it allows (see <see cref="CreateSuffix"/>).
/// </remarks>
internal static class LockWaiterKey
{
    // A generated lease id has this many hexadecimal digits.
    private const int MinIdDigits = 14;
    private const int MaxIdDigits = 16;

    // The length of the longest LEASE-NUMBER.
    private const int MaxSuffixBytes = (2 * MaxIdDigits) + 1;

    // Set in a NUMBER that encodes a holder limit. A stored key can also have a plain counter, which never has this bit.
    private const ulong HasLimit = 1UL << 63;
    private const int LimitShift = 32;

    private static readonly SearchValues<char> s_hexDigits = SearchValues.Create("0123456789abcdef");

    /// <summary>Whether a key under NAME/ belongs to a waiter for the lock <paramref name="name"/>.</summary>
    public static bool Matches(ByteString name, KeyValue key) => Matches(name, key.Key.Span, key.Lease);

    /// <inheritdoc cref="Matches(ByteString, KeyValue)"/>
    public static bool Matches(ByteString name, ReadOnlySpan<byte> key, long lease) =>
        key.LastIndexOf((byte)'/') == name.Length && HasLeaseSuffix(key, lease);

    /// <summary>Whether a key has a lease, and its last segment is a lease ID in a format that a known etcd client writes.</summary>
    public static bool HasLeaseSuffix(ReadOnlySpan<byte> key, long lease)
    {
        var suffix = key[(key.LastIndexOf((byte)'/') + 1)..];
        if (lease == 0 || suffix.Length is 0 or > MaxSuffixBytes) return false;
        var id = Encoding.Latin1.GetString(suffix);

        // Strip the -NUMBER suffix that the .NET locks append.
        if (id.IndexOf('-', 1) is > 0 and var dash)
        {
            if (!IsHex(id.AsSpan(dash + 1))) return false;
            id = id[..dash];
        }

        // Accept four forms: any hexadecimal number as long as a generated ID (an election leader can move its key to another lease), or
        // this lease's ID in unsigned hexadecimal, in signed hexadecimal (the Go client), or in decimal (etcd3 for Node.js).
        return (id.Length is >= MinIdDigits and <= MaxIdDigits && IsHex(id))
            || id == lease.ToString("x", CultureInfo.InvariantCulture)
            || (lease < 0 && id == "-" + unchecked(-lease).ToString("x", CultureInfo.InvariantCulture))
            || id == lease.ToString(CultureInfo.InvariantCulture);
    }

    /// <summary>Whether a change removes a waiter: it deletes the key, or leaves it without a lease that fits its name.</summary>
    public static bool HasLeft(StoreChange change) => change.Entry is not { } entry || !HasLeaseSuffix(change.Key.Span, entry.Lease);

    /// <summary>Whether the key belongs to a reader of a reader-writer lock.</summary>
    public static bool IsReader(ReadOnlySpan<byte> key) => key[(key.LastIndexOf((byte)'/') + 1)..].IndexOf("-0"u8) > 0;

    /// <summary>
    /// Returns the -NUMBER suffix of a key. A reader's number starts with a zero. Any other number has the <see cref="HasLimit"/> flag in
    /// bit 63, the holder limit in bits 32 to 62, and the counter in the lower 32 bits. These fields are packed together because a key has
    /// only one number, of up to 16 digits.
    /// </summary>
    public static string CreateSuffix(long number, LockSharing sharing)
    {
        if (sharing.IsReader) return string.Create(CultureInfo.InvariantCulture, $"-0{number:x}");
        var withLimit = HasLimit | ((ulong)sharing.MaxHolders << LimitShift) | unchecked((uint)number);
        return string.Create(CultureInfo.InvariantCulture, $"-{withLimit:x}");
    }

    /// <summary>
    /// Returns how many concurrent holders a waiter allows, including itself. It is 1 for a reader, which excludes all non-readers.
    /// </summary>
    /// <remarks>
    /// A key with a plain counter does not distinguish locks from semaphores, so it occupies a slot but imposes no limit.
    /// </remarks>
    public static int GetMaxHolders(ReadOnlySpan<byte> key)
    {
        var suffix = key[(key.LastIndexOf((byte)'/') + 1)..];
        var dash = suffix.LastIndexOf((byte)'-');
        if (dash <= 0 || IsReader(key)) return 1;
        if (!ulong.TryParse(suffix[(dash + 1)..], NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out var number)) return 1;
        return number < HasLimit ? int.MaxValue : (int)((number - HasLimit) >> LimitShift);
    }

    private static bool IsHex(ReadOnlySpan<char> text) => !text.IsEmpty && !text.ContainsAnyExcept(s_hexDigits);
}
