using System.Globalization;

namespace ActorQuorum.Node.Backups;

/// <summary>A verified backup in the folder. Its name has the time and the revision.</summary>
internal sealed record StoredBackup(string Path, DateTimeOffset Time, long Revision);

/// <summary>The automatic backups of one member. Other files in the directory are left alone, so members can share it.</summary>
internal sealed class BackupFolder(string directory, string cluster, string member)
{
    private const string TimeFormat = "yyyyMMdd'T'HHmmss'Z'";
    private const string Extension = ".snap";

    /// <summary>Escaping keeps a name inside its file name, and ensures that no prefix begins with that of another member.</summary>
    private readonly string _prefix = $"{Escape(cluster)}_{Escape(member)}_";

    public string Directory { get; } = Path.GetFullPath(directory);

    /// <summary>Where a backup is written and verified. The next attempt replaces what a crash has left there.</summary>
    public string PartPath => Path.Combine(Directory, $"{_prefix}next.part");

    public StoredBackup Name(DateTimeOffset time, long revision)
    {
        var stamp = time.UtcDateTime.ToString(TimeFormat, CultureInfo.InvariantCulture);
        return new(Path.Combine(Directory, FormattableString.Invariant($"{_prefix}{stamp}_{revision}{Extension}")), time, revision);
    }

    public List<StoredBackup> List() => System.IO.Directory.Exists(Directory)
        ? [.. System.IO.Directory.EnumerateFiles(Directory).Select(Parse).OfType<StoredBackup>()]
        : [];

    /// <summary>
    /// Deletes the oldest backups beyond a number. Revisions decide, because clocks can be wrong. A backup above the store's revision
    /// neither counts nor goes: the cluster has lost its data, and its empty backups must not push out the full ones.
    /// </summary>
    public void Prune(int keep, long revision)
    {
        var replaceable = List().Where(backup => backup.Revision <= revision);
        foreach (var old in replaceable.OrderByDescending(backup => (backup.Revision, backup.Time)).Skip(keep)) File.Delete(old.Path);
    }

    private static string Escape(string name) => Uri.EscapeDataString(name).Replace("_", "%5F", StringComparison.Ordinal);

    private StoredBackup? Parse(string path)
    {
        var name = Path.GetFileName(path);
        if (!name.StartsWith(_prefix, StringComparison.Ordinal) || !name.EndsWith(Extension, StringComparison.Ordinal)) return null;
        return name[_prefix.Length..^Extension.Length].Split('_') is [var stamp, var number]
            && DateTimeOffset.TryParseExact(stamp, TimeFormat, CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal, out var time)
            && long.TryParse(number, NumberStyles.None, CultureInfo.InvariantCulture, out var revision)
                ? new(path, time, revision)
                : null;
    }
}
