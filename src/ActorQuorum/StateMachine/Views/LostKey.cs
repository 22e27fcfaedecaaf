using System.Globalization;
using System.Text;
using System.Text.Unicode;
using ActorQuorum.Durability.Values;
using ActorQuorum.Platform;
using ActorQuorum.Platform.Files;
using ActorQuorum.StateMachine.Mvcc;

namespace ActorQuorum.StateMachine.Views;

/// <summary>
/// A key with at least one lost value, meaning a value that is corrupt and that no other member could supply. These keys are reported to
/// the operator, who can discard them.
/// </summary>
/// <param name="Version">The key's newest version whose value is lost. Discarding it also removes the older versions.</param>
/// <param name="IsCurrent">Whether the key still has that value. Otherwise only its history is affected.</param>
internal sealed record LostKey(KeyVersion Version, bool IsCurrent)
{
    /// <summary>The name of a longer key is truncated, and ends with a checksum.</summary>
    private const int MaxNameBytes = 200;

    public string Name => GetName(Version.Key);

    /// <summary>Returns a name that needs no quotes in a shell. Bytes other than letters, digits and <c>/_.:=+-</c> become %XX.</summary>
    public static string GetName(ReadOnlySpan<byte> key)
    {
        var name = new StringBuilder();
        foreach (var next in key[..Math.Min(key.Length, MaxNameBytes)])
        {
            var letter = (char)next;

            // A leading '-' or '=' is escaped, because it would have a special meaning on a command line.
            if (char.IsAsciiLetterOrDigit(letter) || letter is '/' or '_' or '.' or ':' or '+' || (letter is '-' or '=' && name.Length > 0))
                name.Append(letter);
            else
                name.Append(CultureInfo.InvariantCulture, $"%{next:X2}");
        }

        if (key.Length > MaxNameBytes) name.Append(CultureInfo.InvariantCulture, $"...{Crc32C.Append(0, key):x8}");
        return name.ToString();
    }

    /// <summary>
    /// Whether a read of the view can return this version. If the index is currently unreadable, it errs on the safe side and returns true.
    /// </summary>
    public static bool IsInUse(KeyValueView view, StoredValue value) =>
        value is KeyVersion version && IsVisible(view, version, Math.Max(version.ModRevision, view.Watermark.For(version.Key)));

    /// <summary>Groups the lost values of a view by key, in key order.</summary>
    public static List<LostKey> Group(KeyValueView view, IEnumerable<StoredValue> values) =>
    [
        .. values.Cast<KeyVersion>().GroupBy(version => new Bytes(version.Key))
            .Select(versions => versions.MaxBy(version => version.ModRevision)!)
            .OrderBy(version => version.Key, ByteOrder.Instance)
            .Select(version => new LostKey(version, IsVisible(view, version, view.Revision))),
    ];

    /// <summary>Lists the first names, and counts the rest.</summary>
    public static string List(IReadOnlyCollection<byte[]> keys, int limit = 10) =>
        string.Join(", ", keys.Take(limit).Select(key => GetName(key))) + (keys.Count > limit ? $" and {keys.Count - limit} more" : "");

    /// <summary>Whether the operator's list contains this key, either by its escaped <see cref="Name"/> or as plain text.</summary>
    public bool IsAmong(IReadOnlySet<string> names) =>
        names.Contains(Name) || (Utf8.IsValid(Version.Key) && names.Contains(Encoding.UTF8.GetString(Version.Key)));

    public override string ToString() =>
        $"{Name} (revision {Version.ModRevision}, {(IsCurrent ? "its current value" : "an earlier value")})";

    private static bool IsVisible(KeyValueView view, KeyVersion version, long revision)
    {
        try
        {
            return view.Keys.FindLive(version.Key, revision) is { } found && version.IsSame(found)
                && found.Reference?.Location == version.Reference?.Location;
        }
        catch (ValueUnavailableException)
        {
            return true;
        }
    }
}
