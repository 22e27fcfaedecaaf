using ActorQuorum.Durability.Snapshots;
using ActorQuorum.Platform;
using ActorQuorum.StateMachine.History;
using ActorQuorum.StateMachine.Index;

namespace ActorQuorum.StateMachine;

/// <summary>
/// Writes the readable state of the store to a snapshot (docs/internals/formats.md, "The key-value store's state"). Each key is followed by
/// its versions, newest first. Compacted versions are omitted, even if they are still in memory.
/// </summary>
/// <param name="view">The state to write. The store frees no versions until this object is disposed.</param>
/// <param name="writes">The steps that write the write sessions and idempotency keys, or null if there have never been any.</param>
/// <param name="onDisposed">Called once on any thread, when this object is disposed.</param>
internal sealed class KeyValueCapture(KeyValueView view, IEnumerable<Action<ISnapshotSink>>? writes, Action onDisposed) : IStateCapture
{
    /// <summary>The first byte of the state at the initial feature level. Releases without levels can read this format.</summary>
    public const byte FormatWithoutLevel = 2;

    /// <summary>The first byte of the state at level 2. The level follows it.</summary>
    public const byte Format = 3;

    /// <summary>The first byte of a state with skipped revisions. Such a state is never at the initial level.</summary>
    public const byte FormatWithGaps = 4;

    /// <summary>The first byte of the state from level 3 on. It has the list of gaps, even if empty, and the leases' times.</summary>
    public const byte FormatWithLeaseTimes = 5;

    /// <summary>The first byte of a state that ends with write sessions and idempotency keys.</summary>
    public const byte FormatWithWrites = 6;

    /// <summary>
    /// The first byte of a state with password hashes from etcd. Earlier releases refuse it, instead of rejecting those users' logins.
    /// </summary>
    public const byte FormatWithBcrypt = 7;

    private readonly IEnumerator<IndexSlot> _keys = view.Index.All().GetEnumerator();
    private readonly IEnumerator<Lease> _leases = view.Index.Leases.All.GetEnumerator();
    private readonly bool _hasBcrypt = view.Level >= FeatureLevel.WriteSessions && view.Auth.HasBcryptHashes;
    private Action? _onDisposed = onDisposed;
    private KeyVersion? _next;
    private IEnumerator<Action<ISnapshotSink>>? _writes;
    private bool _isHeaderWritten;
    private bool _areKeysWritten;

    public bool AllowsReferences => view.Level >= FeatureLevel.ValueFiles && view.Index.Sizes.DiskBytes > 0;

    private bool HasLeaseTimes => view.Level >= FeatureLevel.LeaseTimes;

    public bool WriteNext(ISnapshotSink sink, long budgetBytes)
    {
        var end = sink.WrittenBytes + budgetBytes;
        if (!_isHeaderWritten)
        {
            WriteHeader(sink);
        }

        while (sink.WrittenBytes < end)
        {
            if (_next is not null)
            {
                WriteVersion(sink, _next);
            }
            else if (!_areKeysWritten && _keys.MoveNext())
            {
                WriteKey(sink, _keys.Current);
            }
            else if (!_areKeysWritten)
            {
                sink.WriteNumber(0);
                _areKeysWritten = true;
            }
            else if (_leases.MoveNext())
            {
                sink.WriteId(_leases.Current.Id);
                sink.WriteNumber(_leases.Current.TtlSeconds);
                if (HasLeaseTimes) sink.WriteNumber(_leases.Current.RemainingMilliseconds);
            }
            else if (_writes is null)
            {
                sink.WriteId(0);
                view.Auth.WriteTo(sink);
                view.Alarms.WriteTo(sink);
                if (_hasBcrypt) sink.WriteNumber(writes is null ? 0 : 1);
                if ((_writes = writes?.GetEnumerator()) is null) return false;
            }
            else
            {
                if (!_writes.MoveNext()) return false;
                _writes.Current(sink);
            }
        }

        return true;
    }

    public void Dispose()
    {
        Interlocked.Exchange(ref _onDisposed, null)?.Invoke();
        _keys.Dispose();
        _leases.Dispose();
        _writes?.Dispose();
    }

    private void WriteHeader(ISnapshotSink sink)
    {
        _isHeaderWritten = true;
        var hasLevel = view.Level > FeatureLevel.Initial;
        var hasGaps = HasLeaseTimes || !view.Gaps.All.IsEmpty;
        var format = HasLeaseTimes ? FormatWithLeaseTimes : hasGaps ? FormatWithGaps : hasLevel ? Format : FormatWithoutLevel;
        sink.Write([_hasBcrypt ? FormatWithBcrypt : writes is null ? format : FormatWithWrites]);
        if (hasLevel) sink.WriteNumber(view.Level);
        sink.WriteNumber(view.Revision);
        sink.WriteNumber(view.Compacted - CompactedRevision.None);
        sink.WriteNumber(view.Index.Live);
        if (hasGaps) view.Gaps.WriteTo(sink);
    }

    private void WriteKey(ISnapshotSink sink, IndexSlot slot)
    {
        if (!IsReadable(slot.Newest))
        {
            return;
        }

        sink.WriteNumber(slot.Key.Length + 1L);
        sink.Write(slot.Key);
        _next = slot.Newest;
    }

    private void WriteVersion(ISnapshotSink sink, KeyVersion version)
    {
        sink.WriteNumber(version.ModRevision);
        sink.WriteNumber(version.CreateRevision);
        sink.WriteNumber(version.Version);
        sink.WriteId(version.Lease);
        sink.WriteNumber(version.ValueLength);
        sink.WriteValue(version);

        // Stop after the first version at or below the compacted revision, because no read can see older versions.
        _next = version.ModRevision <= view.Compacted || version.Older is not { } older || !IsReadable(older) ? null : older;
        if (_next is null)
        {
            sink.WriteNumber(0);
        }
    }

    // A tombstone below the compacted revision has no effect on reads.
    private bool IsReadable(KeyVersion version) => version.IsLive || version.ModRevision >= view.Compacted;
}
