using ActorQuorum.Durability.Values;
using ActorQuorum.Platform.Files;

namespace ActorQuorum.StateMachine.Mvcc;

/// <summary>
/// One MVCC version of a key: its value and etcd metadata after a change. Each version points to its predecessor, so a key's history is a
/// linked list from newest to oldest. A version is immutable, except that its value can move to disk, and that a compaction sets
/// <see cref="Older"/> to null. A reader on another thread must check <see cref="CompactedRevision"/> after walking the list, in case a
/// compaction cut the list short.
/// </summary>
internal sealed class KeyVersion : StoredValue
{
    private const int BatchLength = 64;

    /// <summary>This thread's preallocated objects, linked through <see cref="_older"/>.</summary>
    [ThreadStatic]
    private static KeyVersion? s_unused;

    private KeyVersion? _older;

    /// <summary>
    /// The encoded <see cref="Replaced"/> value. A struct-typed field would be aligned, and add eight bytes to each version.
    /// </summary>
    private int _replacedCode;

    private KeyVersion() => Key = [];

    private KeyVersion(byte[] key, long revision, long createRevision, long version, in ValueReference value, long lease)
        : base(value) => (Key, ModRevision, CreateRevision, Version, Lease) = (key, revision, createRevision, version, lease);

    private KeyVersion(KeyVersion value, long revision, long version, long lease, KeyVersion older)
        : base(value)
    {
        (Key, ModRevision, CreateRevision, Version, Lease) = (value.Key, revision, value.CreateRevision, version, lease);
        LinkOlder(older);
    }

    /// <summary>The key. The versions in one list share one array.</summary>
    public byte[] Key { get; private set; }

    public long ModRevision { get; private set; }

    /// <summary>The revision of the put that created the key; zero for a tombstone.</summary>
    public long CreateRevision { get; private set; }

    /// <summary>The number of puts since the key was created, starting at one; zero for a tombstone.</summary>
    public long Version { get; private set; }

    /// <summary>The lease that the key belongs to; zero for none, and for a tombstone.</summary>
    public long Lease { get; private set; }

    /// <summary>The previous version; null if there is none, if it was compacted, or if it is in an SSTable.</summary>
    public KeyVersion? Older => Volatile.Read(ref _older);

    /// <summary>
    /// The key's value before this version's revision, as a watch event reports it. Unlike <see cref="Older"/>, it skips versions of the
    /// same revision. Null if the key did not exist, or if that version was dropped.
    /// </summary>
    public KeyVersion? Previous => At(ModRevision - 1) is { IsLive: true } previous ? previous : null;

    /// <summary>Whether the key exists at this version. False for a tombstone.</summary>
    public bool IsLive => Version > 0;

    /// <summary>Whether the key is live in the LSM layers below this version's layer, so that this version shadows it.</summary>
    public bool ShadowsLive { get; set; }

    /// <summary>
    /// Whether this version, as the key's newest in its LSM layer, matters to a read of the current state: it is live, or it is a tombstone
    /// that shadows a live version below. Such a version is called a head.
    /// </summary>
    public bool IsHead => IsLive || ShadowsLive;

    /// <summary>Describes the version that this one replaced. In an SSTable, only a key's oldest version stores this.</summary>
    public ReplacedVersionInfo Replaced
    {
        get => new(_replacedCode);
        set => _replacedCode = value.Code;
    }

    /// <summary>
    /// The position of this key in a series of ascending inserts with one prefix, up to a limit. <c>TreeEdit</c> uses it to avoid
    /// searching older layers.
    /// </summary>
    public byte SeriesLength { get; set; }

    protected override int OwnerHash => ModRevision.GetHashCode() ^ (int)Crc32C.Append(0, Key);

    /// <summary>
    /// Creates the version for a put. <paramref name="minVersion"/> is a lower bound for <see cref="Version"/>,
    /// <paramref name="sharesArray"/> says that the value is a slice of an array shared with other values, and <paramref name="createdAt"/>
    /// overrides the create revision of a new key.
    /// </summary>
    public static KeyVersion Put(
        byte[] key, KeyVersion? older, long revision, ReadOnlyMemory<byte> value, long lease = 0, long minVersion = 0,
        bool sharesArray = false, long createdAt = 0)
    {
        if (createdAt == 0) createdAt = revision;
        var (createRevision, version) = older is { IsLive: true } ? (older.CreateRevision, older.Version + 1) : (createdAt, 1);
        return TakeUnused().Initialize(key, revision, createRevision, Math.Max(minVersion, version), value, lease, older, sharesArray);
    }

    /// <summary>Creates the successor of a live version, with the same value. It neither reads nor copies that value.</summary>
    public static KeyVersion KeepValue(KeyVersion older, long revision, long lease) =>
        new(older, revision, older.Version + 1, lease, older);

    public static KeyVersion Tombstone(byte[] key, KeyVersion older, long revision) =>
        TakeUnused().Initialize(key, revision, 0, 0, default, 0, older);

    public static KeyVersion Restored(
        byte[] key, long revision, long createRevision, long version, ReadOnlyMemory<byte> value, long lease) =>
        new KeyVersion().Initialize(key, revision, createRevision, version, value, lease, null);

    public static KeyVersion Restored(byte[] key, long revision, long createRevision, long version, in ValueReference value, long lease) =>
        new(key, revision, createRevision, version, value, lease);

    /// <summary>Links a restored version to its predecessor. Call this method before the version is visible to other threads.</summary>
    public void LinkOlder(KeyVersion older)
    {
        _older = older;
        ShadowsLive = older.ShadowsLive;
        Replaced = ReplacedVersionInfo.Of(older);
    }

    /// <summary>
    /// Makes this the key's oldest version in its layer, shadowing a live version in an older layer. Call this before other threads can see
    /// it.
    /// </summary>
    public void Shadow(KeyVersion below)
    {
        _older = null;
        ShadowsLive = true;
        Replaced = ReplacedVersionInfo.Of(below);
    }

    /// <summary>Returns a copy with the given lease and without a predecessor. A value on disk is not read.</summary>
    public KeyVersion CopyWithLease(long lease) => Reference is { } reference
        ? Restored(Key, ModRevision, CreateRevision, Version, reference, lease)
        : Restored(Key, ModRevision, CreateRevision, Version, Value, lease);

    /// <summary>Returns a copy that is linked to its predecessor from an older layer.</summary>
    public KeyVersion WithOlder(KeyVersion older) => new(this, ModRevision, Version, Lease, older);

    public bool HasKey(byte[]? key) => ReferenceEquals(Key, key) || (key is not null && Key.AsSpan().SequenceEqual(key));

    public override bool IsSame(StoredValue? other) =>
        other is KeyVersion version && (version.ModRevision, version.Version) == (ModRevision, Version) && HasKey(version.Key);

    /// <summary>Returns the version of the key at <paramref name="revision"/>: this one, an older one, or null.</summary>
    public KeyVersion? At(long revision)
    {
        var version = this;
        while (version is not null && version.ModRevision > revision)
        {
            version = version.Older;
        }

        return version;
    }

    /// <summary>Lists this version and its predecessors, for as long as their revision is <paramref name="revision"/>.</summary>
    public IEnumerable<KeyVersion> ListAtRevision(long revision)
    {
        for (var version = this; version?.ModRevision == revision; version = version.Older) yield return version;
    }

    public void DropOlder() => Volatile.Write(ref _older, null);

    /// <summary>
    /// Returns a preallocated object. Versions are allocated in batches because they outlive the requests around them, and the garbage
    /// collector moves adjacent objects as one block, which is much faster. Objects are never reused.
    /// </summary>
    private static KeyVersion TakeUnused()
    {
        var first = s_unused;
        for (var missing = first is null ? BatchLength : 0; missing > 0; missing--) first = new() { _older = first };
        (s_unused, first!._older) = (first._older, null);
        return first;
    }

    private KeyVersion Initialize(
        byte[] key, long revision, long createRevision, long version, ReadOnlyMemory<byte> value, long lease, KeyVersion? older,
        bool sharesArray = false)
    {
        Initialize(value, sharesArray);
        (Key, ModRevision, CreateRevision, Version, Lease) = (key, revision, createRevision, version, lease);
        if (older is not null) LinkOlder(older);
        return this;
    }
}
