using System.Text;
using ActorQuorum.DataDirectories.EtcdSnapshots;
using ActorQuorum.Etcd;
using ActorQuorum.Etcd.Auth;
using ActorQuorum.Platform.Files;
using Google.Protobuf;

namespace ActorQuorum.Tests.Support;

/// <summary>Builds snapshots in etcd's format, including ones that the installed etcd cannot write.</summary>
internal sealed class EtcdDatabase
{
    /// <summary>The hash of the password "apple", at the lowest cost.</summary>
    public static readonly string AppleHash = BCrypt.Net.BCrypt.HashPassword("apple", "$2a$04$abcdefghijklmnopqrstuu");

    public EtcdDatabase()
    {
        foreach (var bucket in (string[])["alarm", "auth", "authRoles", "authUsers", "cluster", "key", "lease", "meta"])
            Bolt.Buckets[bucket] = [];
    }

    public BoltWriter Bolt { get; } = new();

    /// <summary>Revisions 2 to 7, compacted at 3, with a lease, a transaction, a delete and a user.</summary>
    public static EtcdDatabase CreateSample() => new EtcdDatabase()
        .Set("meta", "finishedCompactRev", Revision(3)).Set("meta", "consistent_index", Number(40)).Set("meta", "term", Number(5))
        .Set("meta", "storageVersion", Utf8("3.6.0")).Set("cluster", "clusterVersion", Utf8("3.6.0")).Lease(7, 600, remaining: 300)
        .Put(3, "a", "second", created: 2, version: 2).Put(4, "b", new string('b', 600), lease: 7)
        .Put(5, "z", "in a txn").Put(5, "a", "third", created: 2, version: 3, sub: 1).Delete(6, "z").Put(7, "c", "")
        .Set("auth", "authEnabled", [1]).Set("auth", "authRevision", Number(9))
        .User("root", AppleHash, "root").Role("reader", (Permission.Types.Type.Read, "a", "c"));

    public static EtcdSnapshot Read(byte[] bytes, EtcdReadOptions? options = null)
    {
        using var file = new ArrayFile(bytes);
        return EtcdSnapshotReader.Read(file, "etcd.db", options ?? new(long.MaxValue));
    }

    public static byte[] Utf8(string text) => Encoding.UTF8.GetBytes(text);

    public static byte[] Number(long number) => [.. BitConverter.GetBytes(number).Reverse()];

    public static byte[] Revision(long main, long sub = 0) => [.. Number(main), (byte)'_', .. Number(sub)];

    public EtcdSnapshot Read(EtcdReadOptions? options = null) => Read(Bolt.ToFile(), options);

    public EtcdDatabase Set(string bucket, string key, byte[] value) => Set(bucket, Utf8(key), value);

    public EtcdDatabase Set(string bucket, byte[] key, byte[] value)
    {
        Remove(bucket, key).Bolt.Buckets[bucket].Add((key, value));
        return this;
    }

    public EtcdDatabase Remove(string bucket, byte[] key)
    {
        Bolt.Buckets[bucket].RemoveAll(entry => entry.Key.SequenceEqual(key));
        return this;
    }

    public EtcdDatabase Put(long revision, string key, string value, long? created = null, long version = 1, long lease = 0, long sub = 0)
    {
        var pair = new KeyValue
        {
            Key = Text(key), Value = Text(value), ModRevision = revision, CreateRevision = created ?? revision, Version = version,
            Lease = lease,
        };
        return Set("key", Revision(revision, sub), pair.ToByteArray());
    }

    public EtcdDatabase Delete(long revision, string key) =>
        Set("key", [.. Revision(revision), (byte)'t'], new KeyValue { Key = Text(key) }.ToByteArray());

    public EtcdDatabase Lease(long id, long ttl, long remaining = 0) =>
        Set("lease", Number(id), new EtcdLease { Id = id, TtlSeconds = ttl, RemainingSeconds = remaining }.ToByteArray());

    public EtcdDatabase User(string name, string hash, params string[] roles) =>
        Set("authUsers", name, new User { Name = Text(name), Password = Text(hash), Roles = { roles } }.ToByteArray());

    public EtcdDatabase Role(string name, params (Permission.Types.Type Type, string Key, string End)[] permissions)
    {
        var stored = permissions.Select(each => new Permission { PermType = each.Type, Key = Text(each.Key), RangeEnd = Text(each.End) });
        return Set("authRoles", name, new ActorQuorum.Etcd.Auth.Role { Name = Text(name), KeyPermission = { stored } }.ToByteArray());
    }

    private static ByteString Text(string text) => ByteString.CopyFromUtf8(text);

    private sealed class ArrayFile(byte[] content) : IFile
    {
        public long Length => content.Length;

        public int Read(long offset, Span<byte> into)
        {
            var rest = content.AsSpan((int)Math.Min(offset, Length));
            var count = Math.Min(rest.Length, into.Length);
            rest[..count].CopyTo(into);
            return count;
        }

        public void Append(ReadOnlySpan<byte> bytes) => throw new NotSupportedException();

        public void Preallocate(int bytes) => throw new NotSupportedException();

        public void Trim() => throw new NotSupportedException();

        public void Flush() => throw new NotSupportedException();

        public void Dispose()
        {
        }
    }
}
