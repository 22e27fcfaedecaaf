using System.Globalization;
using ActorQuorum.Platform.Files;

namespace ActorQuorum.Node.Backups;

/// <summary>
/// A verified backup file. Its name contains the time, the revision, and the incarnation (the unique ID of the data directory that it was
/// taken from).
/// </summary>
internal sealed record StoredBackup(string Path, DateTimeOffset Time, long Revision, ulong Incarnation);

/// <summary>
/// Names, lists and prunes the files of one member's automatic backups in <c>backup.directory</c>. Other files are left alone, so that
/// members can share the directory.
/// </summary>
internal sealed class BackupFolder(string directory, string cluster, string member)
{
    private const string TimeFormat = "yyyyMMdd'T'HHmmss'Z'";
    private const string Extension = ".snap";
    private const string PartExtension = ".part";

    /// <summary>
    /// The prefix of this member's file names. The names are escaped, so that they cannot contain a path and no prefix begins with another
    /// member's.
    /// </summary>
    private readonly string _prefix = $"{Escape(cluster)}_{Escape(member)}_";

    public string Directory { get; } = Path.GetFullPath(directory);

    /// <summary>Deletes an old backup or an unfinished file.</summary>
    public Action<string> DeleteFile { get; init; } = File.Delete;

    /// <summary>
    /// Returns the temporary path at which a backup is written and verified. The path is unique, so that it collides neither with the file
    /// of a restored test cluster that has the same names, nor with an earlier file that could not be deleted.
    /// </summary>
    public string GetPartPath(ulong incarnation, DateTimeOffset time) =>
        Path.Combine(Directory, $"{_prefix}{incarnation:x}_{time.ToUnixTimeMilliseconds()}{PartExtension}");

    /// <summary>Returns the path of the marker file that exists until <c>backup.command</c> has succeeded for the newest backup.</summary>
    public string GetPendingPath(ulong incarnation) => Path.Combine(Directory, $"{_prefix}{incarnation:x}_upload.pending");

    /// <summary>Whether the marker file exists. A stored marker whose name has no incarnation is adopted first.</summary>
    public bool IsPending(ulong incarnation)
    {
        var oldPath = Path.Combine(Directory, $"{_prefix}upload.pending");
        if (File.Exists(oldPath)) File.Move(oldPath, GetPendingPath(incarnation), overwrite: true);
        return File.Exists(GetPendingPath(incarnation));
    }

    /// <returns>The error, if there is one.</returns>
    public List<string> DeletePendingMarker(ulong incarnation) => Delete([GetPendingPath(incarnation)]);

    public StoredBackup CreateEntry(DateTimeOffset time, long revision, ulong incarnation)
    {
        var stamp = time.UtcDateTime.ToString(TimeFormat, CultureInfo.InvariantCulture);
        var name = FormattableString.Invariant($"{_prefix}{stamp}_{revision}_{incarnation:x}{Extension}");
        return new(Path.Combine(Directory, name), time, revision, incarnation);
    }

    public List<StoredBackup> List() => System.IO.Directory.Exists(Directory)
        ? [.. System.IO.Directory.EnumerateFiles(Directory).Select(Parse).OfType<StoredBackup>()]
        : [];

    /// <summary>Deletes the oldest backups beyond <paramref name="keep"/>, ordered by revision because clocks can be wrong.</summary>
    /// <remarks>
    /// A cluster that has lost its data must not replace its full backups with empty ones, so these backups are neither counted nor
    /// deleted:
    /// <list type="bullet">
    /// <item>those with a revision above <paramref name="revision"/>, the store's current one;</item>
    /// <item>the last backup of each earlier data directory, for up to <paramref name="keep"/> directories;</item>
    /// <item>those of other clusters that use the same names, for example when this cluster is a test restore of another.</item>
    /// </list>
    /// </remarks>
    /// <returns>The errors for the files that could not be deleted.</returns>
    public List<string> Prune(int keep, long revision, ulong incarnation, Func<StoredBackup, bool> isOfCluster)
    {
        var all = List().Where(isOfCluster)
            .OrderByDescending(backup => (backup.Incarnation == incarnation, backup.Revision, backup.Time)).ToList();
        var lastOfEarlier = all.Where(backup => backup.Incarnation != incarnation).DistinctBy(backup => backup.Incarnation).Take(keep);
        return Delete(all.Except(lastOfEarlier).Where(backup => backup.Revision <= revision).Skip(keep).Select(backup => backup.Path));
    }

    /// <summary>
    /// Deletes unfinished files. A file from another data directory may still be in use, so it is deleted only when it is a day old.
    /// </summary>
    /// <returns>The errors for the files that could not be deleted.</returns>
    public List<string> DeleteLeftovers(ulong incarnation, DateTimeOffset now)
    {
        if (!System.IO.Directory.Exists(Directory)) return [];
        return Delete(System.IO.Directory.GetFiles(Directory, $"{_prefix}*{PartExtension}").Where(path =>
            Path.GetFileName(path).StartsWith($"{_prefix}{incarnation:x}_", StringComparison.Ordinal)
            || File.GetLastWriteTimeUtc(path) < now.AddDays(-1)));
    }

    private List<string> Delete(IEnumerable<string> paths)
    {
        List<string> errors = [];
        foreach (var path in paths)
        {
            try
            {
                DeleteFile(path);
            }
            catch (Exception e) when (e.IsIOError)
            {
                errors.Add(e.Message);
            }
        }

        return errors;
    }

    private static string Escape(string name) => Uri.EscapeDataString(name).Replace("_", "%5F", StringComparison.Ordinal);

    private StoredBackup? Parse(string path)
    {
        var name = Path.GetFileName(path);
        if (!name.StartsWith(_prefix, StringComparison.Ordinal) || !name.EndsWith(Extension, StringComparison.Ordinal)) return null;
        return name[_prefix.Length..^Extension.Length].Split('_') is [var stamp, var number, var source]
            && DateTimeOffset.TryParseExact(stamp, TimeFormat, CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal, out var time)
            && long.TryParse(number, NumberStyles.None, CultureInfo.InvariantCulture, out var revision)
            && ulong.TryParse(source, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out var incarnation)
                ? new(path, time, revision, incarnation)
                : null;
    }
}
