using System.Text;
using ActorQuorum.Durability.Wal;
using ActorQuorum.Platform.Files;

namespace ActorQuorum.DataDirectories.Live;

/// <summary>
/// Checks that the lock file, the identity files and the log segments of a running node have not been deleted or replaced. Open file
/// handles would hide such a loss, and the node would keep acknowledging writes that a restart cannot recover.
/// <c>DataFileMonitor</c> calls it once a second.
/// </summary>
internal sealed class DirectoryGuard(IFileSystem files, DataDirectory directory, WriteAheadLog log)
{
    /// <summary>One check opens at most this many older segments. The next one continues with the others.</summary>
    private const int SegmentsPerCheck = 64;

    private readonly FileFingerprints _segments = new(files);
    private readonly string? _identityText = HintFile.Read(files, Path.Combine(directory.Root, IdentityFile.Name));
    private readonly string? _joinFileText = HintFile.Read(files, Path.Combine(directory.Root, JoinFile.Name));
    private readonly Lock _gate = new();
    private Exception? _lossError;
    private int _nextSegment;

    /// <summary>
    /// Checks the files, rewrites any lost identity or join file, and returns the rewritten paths. It runs on the thread that deletes
    /// segments.
    /// </summary>
    /// <exception cref="FileLostException">The lock or a log segment is lost, so the node must stop.</exception>
    public List<string> Check()
    {
        ThrowIfLogOrLockLost();
        var closed = log.ClosedSegments;
        _segments.KeepOnly(closed.Select(segment => segment.Path));
        for (var i = 0; i < Math.Min(closed.Length, SegmentsPerCheck); i++)
        {
            _nextSegment = (_nextSegment + 1) % closed.Length;
            var (path, sizeBytes) = closed[_nextSegment];
            if (_segments.FindChange(path, sizeBytes) is { } change) throw new FileLostException(path, change);
        }

        List<string> rewritten = [];
        foreach (var (name, text) in new[] { (IdentityFile.Name, _identityText), (JoinFile.Name, _joinFileText) })
        {
            var path = Path.Combine(directory.Root, name);

            // Skip a file that did not exist at startup (text is null), or that still has its original text. If the file cannot be read,
            // skip it as long as it still exists (FindChange returns null).
            if (text is null || (HintFile.Read(files, path) is { } found ? found == text : _segments.FindChange(path, 0) is null)) continue;

            // The whole directory may have been replaced since the check began.
            ThrowIfLogOrLockLost();
            SegmentFile.WriteAtomically(files, directory.Root, name, Encoding.UTF8.GetBytes(text)).Dispose();
            rewritten.Add(path);
        }

        return rewritten;
    }

    /// <summary>
    /// Retries deleting old segments and replaced data files that other processes had open. Returns those that still cannot be deleted.
    /// </summary>
    public List<string> DeleteLeftovers()
    {
        var held = directory.Leftovers?.Retry() ?? [];
        if (log.DeleteSegments([]) is { } segment) held.Add(segment);
        return held;
    }

    /// <summary>
    /// Returns the error with which the node stops. If lost files caused the failure, the error says so, and a <see cref="FileLossMarker"/>
    /// is written for the next start. This method is thread-safe.
    /// </summary>
    public Exception Explain(Exception failure, bool isOnlyMember)
    {
        lock (_gate) return _lossError ?? (FindLoss(failure) is { } loss ? _lossError = Record(loss, isOnlyMember) : failure);
    }

    private void ThrowIfLogOrLockLost()
    {
        log.ThrowIfLost();
        directory.ThrowIfUnlocked();
    }

    /// <summary>
    /// Returns the file loss that caused a failure, or null. Other code may be the first to touch a deleted file, so a "not found" error
    /// triggers a check of the log and the lock. Other errors trigger no check, because the disk may hang.
    /// </summary>
    private FileLostException? FindLoss(Exception failure)
    {
        const int NoSuchFile = 2;
        try
        {
            if (failure is FileNotFoundException or DirectoryNotFoundException or DriveNotFoundException
                or IOException { HResult: NoSuchFile })
                ThrowIfLogOrLockLost();
            return failure as FileLostException;
        }
        catch (FileLostException loss)
        {
            return loss;
        }
    }

    private DataDirectoryException Record(FileLostException loss, bool isOnlyMember)
    {
        var (state, lastIndex) = log.Abandon(loss);
        var text = $"{directory.Identity.MemberName} lost files of its data directory while it was running: {loss.Message}.";
        var path = FileLossMarker.GetPath(directory.Root, HasDirectory());
        new FileLossMarker(path, directory.Incarnation, state.Term, state.Vote.Value, lastIndex, text).TryWrite(files);
        return new(
            $"{text} It has stopped acknowledging writes. Find out what changed {directory.Root} or its volume. "
            + "If you still have the files, put them back and start the node. Otherwise move the directory away, and "
            + (isOnlyMember ? "restore a backup with `aq snapshot restore`."
                : "start the node with --join or cluster.join. It gets the data from the other members."),
            loss);
    }

    private bool HasDirectory()
    {
        try
        {
            files.List(directory.Root);
            return true;
        }
        catch (Exception e) when (e.IsIOError)
        {
            return false;
        }
    }
}
