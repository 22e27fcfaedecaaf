namespace ActorQuorum.StateMachine.Mvcc;

/// <summary>
/// Filters out the versions that no read can see, because they are compacted or too new. It is used when versions are copied or hashed, and
/// expects them grouped by key, newest first.
/// </summary>
/// <param name="watermark">The oldest readable revision.</param>
/// <param name="revision">The newest revision to accept.</param>
internal sealed class ReadableVersions(CompactionWatermark watermark, long revision = long.MaxValue)
{
    private byte[]? _key;

    /// <summary>
    /// Whether the current key's version at the compaction revision has been seen, so that its older versions are unreadable.
    /// </summary>
    private bool _isKeyComplete;

    /// <summary>Whether the last accepted version is the first of its key.</summary>
    public bool IsNewKey { get; private set; }

    public bool Accept(KeyVersion version)
    {
        if (version.ModRevision > revision) return false;
        IsNewKey = !version.HasKey(_key);
        if (_isKeyComplete && !IsNewKey) return false;
        var compacted = watermark.For(version.Key);
        (_key, _isKeyComplete) = (version.Key, version.ModRevision <= compacted);

        // To a reader, a tombstone below the compacted revision is the same as a key that never existed.
        return version.IsLive || version.ModRevision >= compacted;
    }
}
