using ActorQuorum.Durability.Wal;
using ActorQuorum.Platform.Files;

namespace ActorQuorum.DataDirectories;

/// <summary>
/// An open data directory, exclusively locked by this process. Opening it checks that the directory belongs to the configured node and is
/// complete, so that a node never starts with another node's data or silently loses its own.
/// </summary>
/// <remarks>
/// The directory holds an <see cref="IdentityFile"/>, and subdirectories for the log, the snapshots and the values. Commands that replace
/// the data, such as <c>aq reset</c>, write a new generation of these subdirectories, called an <i>era</i> (see
/// <see cref="EraDirectories"/>).
/// </remarks>
internal sealed class DataDirectory(string root, IdentityFile identity, IDisposable directoryLock) : IDisposable
{
    public string Root => root;

    public IdentityFile Identity => identity;

    /// <summary>The files of earlier eras that could not be deleted yet.</summary>
    public DeferredFileDeleter? Leftovers { get; private init; }

    /// <summary>
    /// The unique, nonzero ID of the directory's content, by which the cluster notices that a member has lost its data. It changes only
    /// when the content is replaced, as by a reset.
    /// </summary>
    public ulong Incarnation => Identity.Incarnation;

    /// <summary>The directory of the write-ahead log, which has at least one segment.</summary>
    public string LogDirectory => EraDirectories.GetLogPath(Root, Identity.Era);

    /// <summary>The directory of the snapshots. It may not exist yet.</summary>
    public string SnapshotDirectory => EraDirectories.GetSnapshotPath(Root, Identity.Era);

    /// <summary>Opens the data directory at <paramref name="path"/>, or creates it.</summary>
    /// <exception cref="DataDirectoryException">The directory is locked, is incomplete, or belongs to another node.</exception>
    /// <exception cref="StorageDamagedException">The identity file is corrupt.</exception>
    /// <exception cref="NewerFormatException">A newer version wrote to the directory.</exception>
    public static DataDirectory Open(
        IFileSystem files, string path, ulong clusterId, MemberId member, string memberName, Func<ulong> newIncarnation)
    {
        if (memberName.AsSpan().ContainsAnyInRange('\0', '\x1f'))
            throw new ArgumentException("A member's name must not contain control characters.", nameof(memberName));
        EtcdDirectory.ThrowIfFound(files, path, memberName);
        files.CreateDirectory(path);
        return OpenLocked(files, path, () => ReadOrCreateIdentity(files, path, clusterId, member, memberName, newIncarnation));
    }

    /// <summary>Opens the existing data directory of a stopped node.</summary>
    /// <exception cref="DataDirectoryException">There is no data directory at this path, or another process has locked it.</exception>
    /// <exception cref="StorageDamagedException">The identity file is corrupt.</exception>
    /// <exception cref="NewerFormatException">A newer version wrote to the directory.</exception>
    public static DataDirectory OpenStopped(IFileSystem files, string path)
    {
        IReadOnlyList<string> names;
        try
        {
            names = files.List(path);
        }
        catch (DirectoryNotFoundException missing)
        {
            throw new DataDirectoryException($"There is no data directory {path}.", missing);
        }

        if (!names.Contains(IdentityFile.Name))
            throw new DataDirectoryException($"{path} is not a data directory: it has no file {IdentityFile.Name}.");
        return OpenLocked(files, path, () =>
        {
            IdentityFile identity = ReadIdentityAndCheckFormats(files, path);
            string log = EraDirectories.GetLogPath(path, identity.Era);
            if (!HasLog(files, log) && EraDirectories.FindData(files, path).Count > 0) throw MissingLogError(files, path, log);
            files.FlushDirectory(path);
            return identity;
        });
    }

    /// <summary>
    /// Switches to a new <see cref="IdentityFile.Era"/> by atomically replacing the identity file, then deletes the previous era's data.
    /// The new era's log and snapshots must already be complete and durable.
    /// </summary>
    public static void BeginEra(IFileSystem files, string path, IdentityFile identity)
    {
        identity.Write(files, path);
        EraDirectories.DeleteOthers(files, path, identity.Era);
    }

    /// <summary>Locks a directory for a restore, and creates it if necessary. Like a starting node, it ignores unrelated files.</summary>
    /// <exception cref="DataDirectoryException">The directory is locked, or has the data of a node or of etcd.</exception>
    public static IDisposable LockUnused(IFileSystem files, string path, string memberName)
    {
        const string Advice = "Choose a new directory, or move this one away. Nothing was changed.";
        EtcdDirectory.ThrowIfFound(files, path, memberName);
        files.CreateDirectory(path);
        IDisposable directoryLock = DirectoryLock.Acquire(files, path);
        try
        {
            if (files.List(path).Contains(IdentityFile.Name))
                throw new DataDirectoryException($"{path} is already the data directory of a node. {Advice}");

            if (RestoreMarker.Exists(files, path)) EraDirectories.Delete(files, path, RestoreMarker.Era);

            // Reject existing data even without an identity file, because it may still be needed.
            string[] found = [.. EraDirectories.FindData(files, path), .. files.List(path).Where(name => name == JoinFile.Name)];
            return found.Length == 0
                ? directoryLock
                : throw new DataDirectoryException($"{path} is not empty: it has a node's data in {string.Join(" and ", found)}. {Advice}");
        }
        catch
        {
            directoryLock.Dispose();
            throw;
        }
    }

    /// <summary>
    /// Returns advice for a configuration whose IDs do not match the directory. If the member ID matches, the cluster's name and this
    /// node's name are right, so the other members' names must have changed.
    /// </summary>
    public static string GetMismatchAdvice(IdentityFile identity, MemberId configured) => identity.Member == configured
        ? "The names in cluster.members differ from the names at the first start or the restore. Change them back, "
            + "because they determine the cluster ID. To change the membership, use `aq member add` and `aq member remove`."
        : "Set the correct node.data-dir, or change the cluster ID and the members back to their values at the first start. "
            + "After `aq snapshot restore`, use the same names as for that command.";

    /// <summary>Checks that the lock file has not been deleted or replaced.</summary>
    /// <exception cref="FileLostException">It has been, so another process could lock the directory.</exception>
    public void ThrowIfUnlocked()
    {
        if ((directoryLock as INamedFile)?.FindChange() is { } change)
            throw new FileLostException(Path.Combine(Root, DirectoryLock.LockName), change);
    }

    public void Dispose() => directoryLock.Dispose();

    /// <summary>Locks the directory, reads its identity, and deletes the files of other eras.</summary>
    private static DataDirectory OpenLocked(IFileSystem files, string path, Func<IdentityFile> readIdentity)
    {
        IDisposable directoryLock = DirectoryLock.Acquire(files, path);
        try
        {
            IdentityFile identity = readIdentity();
            return new(path, identity, directoryLock) { Leftovers = EraDirectories.DeleteOthers(files, path, identity.Era) };
        }
        catch
        {
            directoryLock.Dispose();
            throw;
        }
    }

    private static IdentityFile ReadIdentityAndCheckFormats(IFileSystem files, string path)
    {
        IdentityFile identity = IdentityFile.Read(files, path);
        NewerFormatCheck.Run(files, path, identity.Era);
        return identity;
    }

    private static IdentityFile ReadOrCreateIdentity(
        IFileSystem files, string path, ulong clusterId, MemberId member, string memberName, Func<ulong> newIncarnation)
    {
        if (!files.List(path).Contains(IdentityFile.Name))
        {
            EraDirectories.ThrowIfDataExists(files, path);
            string firstLogDirectory = EraDirectories.GetLogPath(path, 0);
            files.CreateDirectory(firstLogDirectory);

            // If an earlier start crashed before writing the identity file, it may have left an empty first segment.
            files.Delete(Path.Combine(firstLogDirectory, SegmentHeader.GetFileName(1)));
            files.FlushDirectory(firstLogDirectory);

            // Create the first segment, then the identity file. After a crash in between, the next start deletes the empty log. With the
            // opposite order, a deleted log could not be distinguished from a log that was never created.
            var created = new IdentityFile(clusterId, member, memberName, NextNonZero(newIncarnation));
            SegmentFile.Create(files, firstLogDirectory, new SegmentHeader(clusterId, member, created.Incarnation, 1, 0), out _).Dispose();
            created.Write(files, path);
            return created;
        }

        IdentityFile identity = ReadIdentityAndCheckFormats(files, path);
        if (RestoreMarker.Exists(files, path)) RestoreMarker.Remove(files, path);
        if (identity.ConfiguredClusterId != clusterId || identity.Member != member || identity.MemberName != memberName)
        {
            throw new DataDirectoryException(
                $"The data directory {path} belongs to member {identity.MemberName} ({identity.Member}) "
                + $"of cluster {identity.ConfiguredClusterId:x16}, "
                + $"but this node is member {memberName} ({member}) of cluster {clusterId:x16}. "
                + GetMismatchAdvice(identity, member));
        }

        string log = EraDirectories.GetLogPath(path, identity.Era);

        // The first segment is made durable before the identity file, so a missing log must have been deleted.
        if (!HasLog(files, log))
            throw MissingLogError(files, path, log);

        // Flush the directory, because the previous process may have crashed after renaming the identity file but before flushing. Other
        // members must never learn an incarnation that a power loss could still undo.
        files.FlushDirectory(path);
        return identity;
    }

    /// <summary>
    /// Returns a nonzero random number, because zero means "none" in the log. One retry is enough: the odds of zero are 1 in 2^64.
    /// </summary>
    internal static ulong NextNonZero(Func<ulong> source)
    {
        ulong value = source();
        if (value == 0)
            value = source();
        return value != 0 ? value : throw new InvalidOperationException("The random source returned zero twice, so it is not random.");
    }

    private static bool HasLog(IFileSystem files, string log) =>
        files.ListIfExists(log).Any(name => SegmentHeader.ParseFileName(name) is not null);

    /// <summary>Creates the error for a missing log.</summary>
    /// <remarks>
    /// If another era's directories contain data, the identity file may be a stale copy. The error lists those directories, because they
    /// may hold the node's current data.
    /// </remarks>
    private static DataDirectoryException MissingLogError(IFileSystem files, string path, string log)
    {
        IReadOnlyList<string> others = EraDirectories.FindData(files, path);
        string hint = others.Count == 0
            ? "Restore the log"
            : $"{string.Join(" and ", others)} contain data, so the identity may be an older copy. Restore the log or the latest identity";
        return new DataDirectoryException(
            $"The data directory {path} has an identity, but {log} has no log: acknowledged entries may be lost. "
            + $"{hint}, or move the whole directory away and let this node rejoin the cluster with an empty directory and cluster.join.");
    }
}
