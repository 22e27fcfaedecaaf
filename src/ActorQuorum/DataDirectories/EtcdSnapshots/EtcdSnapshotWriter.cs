using System.Buffers.Binary;
using System.Text;
using ActorQuorum.Etcd;
using ActorQuorum.Etcd.Auth;
using ActorQuorum.Platform;
using ActorQuorum.StateMachine.Auth;
using ActorQuorum.StateMachine.Mvcc;
using ActorQuorum.StateMachine.Views;
using Google.Protobuf;

namespace ActorQuorum.DataDirectories.EtcdSnapshots;

/// <summary>
/// Exports a store as a snapshot that etcd 3.4 to 3.6 can restore, for migrating to etcd. It writes the users, roles, leases and key
/// history as buckets of a bbolt database, and returns a warning for anything that etcd cannot represent. The file has no storage version
/// and no members, because etcd's restore adds them.
/// </summary>
/// <param name="view">The state.</param>
/// <param name="passwords">New passwords, by user.</param>
internal sealed class EtcdSnapshotWriter(KeyValueView view, IReadOnlyDictionary<string, string> passwords)
{
    // etcd's defaults.
    private const long QuotaBytes = 2L << 30;
    private const int RequestBytes = 3 << 19;
    private const int BcryptCost = 10;

    private const int MaxNamedUsers = 20;

    private readonly List<string> _warnings = [];

    /// <summary>
    /// The compaction revision of the export. etcd needs a complete history after this revision, so it is the highest of:
    /// <list type="bullet">
    /// <item>the store's own highest compaction revision;</item>
    /// <item>the last change to an Akka.Persistence journal, because journal keys skip version numbers, which etcd's keys never do;</item>
    /// <item>the revision at which the store continued after its last gap (a range of revisions that a restore skipped).</item>
    /// </list>
    /// </summary>
    private long Compacted => Math.Max(
        Math.Max(view.Watermark.Highest, view.Index.Journals.LastChange), view.Gaps.All is [.., var gap] ? gap.After : 0);

    /// <summary>Returns the warnings.</summary>
    /// <exception cref="IOException">The users cannot be exported, or a file cannot be written.</exception>
    public IReadOnlyList<string> Write(Stream output, ChangeSort sort)
    {
        var bolt = new BoltBuilder(output);
        AddUsers(bolt);

        // Export only the TTL. Without lease checkpointing, etcd never clears a stored remaining time, and each renewal would extend the
        // lease only by that time.
        AddSorted(bolt, "lease", view.Keys.Leases.All.Select(lease =>
            new BoltEntry(EncodeNumber(lease.Id), new EtcdLease { Id = lease.Id, TtlSeconds = lease.TtlSeconds }.ToByteArray())));
        string[] compactionKeys = Compacted > 0 ? ["finishedCompactRev", "scheduledCompactRev"] : [];
        AddSorted(bolt, "meta", compactionKeys.Select(name => new BoltEntry(EncodeText(name), EncodeRevision(Compacted, 0))));
        foreach (var name in (string[])["alarm", "cluster", "members", "members_removed"]) bolt.AddBucket(name, []);
        var largestBytes = SortChanges(sort);
        bolt.AddBucket("key", ToEntries(sort.ReadAll()));
        bolt.Complete();

        WarnIf(
            Compacted > Math.Max(view.Compacted, 0),
            $"The history begins at revision {Compacted}: etcd cannot hold skipped revisions, or a shorter history for journals.");
        WarnIf(
            output.Length > QuotaBytes / 10 * 9,
            $"The database has {output.Length} bytes. etcd rejects writes at 2 GiB, so raise its --quota-backend-bytes. "
            + "The etcd project recommends at most 8 GiB.");
        WarnIf(largestBytes > RequestBytes, $"A key has {largestBytes} bytes with its value. Raise etcd's --max-request-bytes.");
        WarnIf(
            view.Keys.Leases.All.Any(lease => lease.Id < 0),
            "A lease has a negative ID. Some versions of etcd forget such a lease but keep its keys.");
        WarnIf(!view.Alarms.IsEmpty, "The cluster had an alarm, which is not exported. Check that the backup is from a healthy member.");
        return _warnings;
    }

    private static byte[] EncodeText(string text) => Encoding.UTF8.GetBytes(text);

    private static ByteString Wrap(ReadOnlyMemory<byte> bytes) => UnsafeByteOperations.UnsafeWrap(bytes);

    private static byte[] EncodeNumber(long number)
    {
        var bytes = new byte[sizeof(long)];
        BinaryPrimitives.WriteInt64BigEndian(bytes, number);
        return bytes;
    }

    private static byte[] EncodeRevision(long main, long sub) => [.. EncodeNumber(main), (byte)'_', .. EncodeNumber(sub)];

    private static void AddSorted(BoltBuilder bolt, string bucket, IEnumerable<BoltEntry> entries) =>
        bolt.AddBucket(bucket, entries.OrderBy(entry => entry.Key, ByteOrder.Instance));

    private static IEnumerable<BoltEntry> ToEntries(IEnumerable<EtcdChange> changes)
    {
        var (main, sub) = (0L, 0L);
        foreach (var (revision, isDelete, message) in changes)
        {
            (main, sub) = (revision, revision == main ? sub + 1 : 0);

            // etcd appends a 't' to the revision key of a tombstone.
            yield return new(isDelete ? [.. EncodeRevision(main, sub), (byte)'t'] : EncodeRevision(main, sub), message);
        }
    }

    private static KeyValue ToMessage(KeyVersion version) => !version.IsLive ? new() { Key = Wrap(version.Key) } : new()
    {
        Key = Wrap(version.Key), Value = Wrap(version.Read(fillsCache: false)), Lease = version.Lease,
        CreateRevision = version.CreateRevision, ModRevision = version.ModRevision, Version = version.Version,
    };

    /// <summary>Adds all uncompacted changes to the sorter, and returns the size of the largest.</summary>
    private int SortChanges(ChangeSort sort)
    {
        // The index lists a key's changes within one revision newest first, so a stack reverses them.
        var readable = new ReadableVersions(new(Compacted));
        var sameRevision = new Stack<KeyVersion>();
        var largestBytes = 0;
        foreach (var version in view.Keys.Versions().Where(readable.Accept))
        {
            if (readable.IsNewKey || version.ModRevision != sameRevision.Peek().ModRevision) FlushRevision();
            sameRevision.Push(version);
            largestBytes = Math.Max(largestBytes, version.Key.Length + version.ValueLength);
        }

        FlushRevision();
        return largestBytes;

        void FlushRevision()
        {
            while (sameRevision.TryPop(out var next)) sort.Add(new(next.ModRevision, !next.IsLive, ToMessage(next).ToByteArray()));
        }
    }

    private void AddUsers(BoltBuilder bolt)
    {
        var auth = view.Auth;
        CheckUsers(auth);
        bolt.AddBucket("auth", [
            new(EncodeText("authEnabled"), [(byte)(auth.IsEnabled ? 1 : 0)]), new(
                EncodeText("authRevision"), EncodeNumber(Math.Max(1, auth.Revision)))]);

        // A user gets the new password if one was given. Otherwise the stored hash is kept, unless etcd cannot check it.
        AddSorted(bolt, "authUsers", auth.Users.Values.Select(user => new BoltEntry(EncodeText(user.Name), new User
        {
            Name = Wrap(EncodeText(user.Name)),
            Password = passwords.TryGetValue(user.Name, out var password)
                ? Wrap(EncodeText(BCrypt.Net.BCrypt.HashPassword(password, BcryptCost)))
                : LosesPassword(user) ? ByteString.Empty
                : Wrap(user.PasswordHash),
            Roles = { user.Roles.OrderBy(EncodeText, ByteOrder.Instance) },
            Options = new() { NoPassword = user.HasNoPassword && password is null },
        }.ToByteArray())));
        AddSorted(bolt, "authRoles", auth.Roles.Values.Select(role => new BoltEntry(EncodeText(role.Name), new Etcd.Auth.Role
        {
            Name = Wrap(EncodeText(role.Name)),
            KeyPermission =
            {
                role.Permissions.Select(next => new Permission
                {
                    PermType = (Permission.Types.Type)next.Access, Key = Wrap(next.Interval.Start), RangeEnd = Wrap(next.Interval.RangeEnd),
                }),
            },
        }.ToByteArray())));
    }

    private void CheckUsers(AuthState auth)
    {
        if (passwords.Keys.FirstOrDefault(name => !auth.Users.ContainsKey(name)) is { } unknown)
            throw new IOException($"--password names the user '{unknown}', but the backup has no such user.");
        if (auth.Users.Keys.Concat(auth.Roles.Keys).Any(name => Encoding.UTF8.GetByteCount(name) > BoltFile.MaxKeyBytes))
            throw new IOException("The name of a user or role exceeds etcd's 32 KiB. Delete it, and save a new backup.");
        if (auth.IsEnabled && LosesPassword(auth.Users[AuthUser.Root]))
            throw new IOException("etcd cannot check the stored password of root, so root would be locked out. Add --password root.");

        string[] names = [.. auth.Users.Values.Where(LosesPassword).Select(user => user.Name)];
        WarnIf(
            names.Length > 0,
            $"etcd cannot check the passwords of these users: {string.Join(", ", names.Take(MaxNamedUsers))} ({names.Length} in all). "
            + "They keep their roles, but cannot log in. Add --password for each, or run `etcdctl user passwd` later.");
    }

    /// <summary>
    /// Whether a user's password hash is not bcrypt, which is the only kind that etcd can check, and no new password was given.
    /// </summary>
    private bool LosesPassword(AuthUser user) =>
        !user.PasswordHash.IsEmpty && BcryptHash.ReadCost(user.PasswordHash.Span) is null && !passwords.ContainsKey(user.Name);

    private void WarnIf(bool applies, string warning)
    {
        if (applies) _warnings.Add(warning);
    }
}
