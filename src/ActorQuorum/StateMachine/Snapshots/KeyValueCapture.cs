using ActorQuorum.Durability.Snapshots;
using ActorQuorum.StateMachine.Lsm;
using ActorQuorum.StateMachine.Mvcc;
using ActorQuorum.StateMachine.Views;

namespace ActorQuorum.StateMachine.Snapshots;

/// <summary>
/// Serializes the <see cref="KeyValueStore"/> into a snapshot in bounded steps, while the store continues to apply commands. It writes the
/// header and keys, the leases, users and roles, alarms, the deduplication tables and the <see cref="TokenKeyTrailer"/>, in that order.
/// <see cref="KeyValueRestore"/> reads the result.
/// </summary>
/// <param name="view">The state to write. The store frees no versions until this object is disposed.</param>
/// <param name="deduplicationSteps">
/// The steps that write the write sessions and idempotency keys, or null if there have never been any.
/// </param>
/// <param name="beginKeys">Creates the writer for the header and for the keys or their SSTable manifest.</param>
/// <param name="onDisposed">Called once on any thread, when this object is disposed.</param>
internal sealed class KeyValueCapture(
    KeyValueView view, IEnumerable<Action<ISnapshotSink>>? deduplicationSteps, Func<StateHeader, IStateCapture> beginKeys,
    Action onDisposed)
    : IStateCapture
{
    private readonly IStateCapture _keys = beginKeys(
        new(ChooseFormat(view, deduplicationSteps is not null), view.Level, view.Revision, view.Compacted, view.Keys.Live)
        {
            Gaps = view.Gaps, Journals = view.Index.Journals,
        });

    private readonly IEnumerator<Lease> _leases = view.Keys.Leases.All.GetEnumerator();
    private Action? _onDisposed = onDisposed;
    private IEnumerator<Action<ISnapshotSink>>? _deduplicationSteps;
    private bool _areKeysWritten;

    public bool AllowsReferences => _keys.AllowsReferences || view.Keys.Sizes.DiskBytes > 0;

    public long IndexBytes => _keys.IndexBytes;

    public bool WriteNext(ISnapshotSink sink, long budgetBytes)
    {
        var end = sink.WrittenBytes + budgetBytes;
        _areKeysWritten = _areKeysWritten || !_keys.WriteNext(sink, budgetBytes);
        while (_areKeysWritten && sink.WrittenBytes < end)
        {
            if (_leases.MoveNext())
            {
                sink.WriteId(_leases.Current.Id);
                sink.WriteNumbers(_leases.Current.TtlSeconds, _leases.Current.RemainingMilliseconds);
            }
            else if (_deduplicationSteps is null)
            {
                // Zero ends the list of leases.
                sink.WriteId(0);
                (TokenKeyTrailer.IsPresent(view.Level) ? view.Auth.WithTokenKey(default) : view.Auth).WriteTo(sink);
                view.Alarms.WriteTo(sink);

                // The format for bcrypt hashes has a flag for the deduplication tables. In the other formats, the format number implies it.
                if (view.Auth.HasBcryptHashes) sink.WriteNumber(deduplicationSteps is null ? 0 : 1);
                if ((_deduplicationSteps = deduplicationSteps?.GetEnumerator()) is null) return Finish(sink);
            }
            else
            {
                if (!_deduplicationSteps.MoveNext()) return Finish(sink);
                _deduplicationSteps.Current(sink);
            }
        }

        return true;
    }

    public void OnCommitted(SnapshotReferences references) => _keys.OnCommitted(references);

    public void Dispose()
    {
        Interlocked.Exchange(ref _onDisposed, null)?.Invoke();
        _keys.Dispose();
        _leases.Dispose();
        _deduplicationSteps?.Dispose();
    }

    /// <summary>Writes the end of the state. Returns false, because nothing is left to write.</summary>
    private bool Finish(ISnapshotSink sink)
    {
        if (TokenKeyTrailer.IsPresent(view.Level)) TokenKeyTrailer.Write(sink, view.Auth.TokenKey.Span);
        return false;
    }

    /// <summary>Returns the format, which tells the reader which optional parts follow.</summary>
    private static byte ChooseFormat(KeyValueView view, bool hasWrites) =>
        view.Auth.HasBcryptHashes ? StateHeader.FormatWithBcrypt
        : hasWrites ? StateHeader.FormatWithWrites
        : StateHeader.FormatWithLeaseTimes;
}

/// <summary>Writes the snapshot header, and then each key with its versions, newest first. Compacted versions are omitted.</summary>
internal sealed class KeyCapture(StateHeader header, IEnumerable<KeyVersion> versions) : IStateCapture
{
    /// <summary>The number of bytes that an omitted version counts against the budget of a step.</summary>
    private const int OmittedBytes = 16;

    private readonly IEnumerator<KeyVersion> _versions = versions.GetEnumerator();
    private readonly ReadableVersions _readable = new(header.Watermark);
    private bool _isHeaderWritten;
    private bool _hasKey;

    public bool AllowsReferences => false;

    public bool WriteNext(ISnapshotSink sink, long budgetBytes)
    {
        var end = sink.WrittenBytes + budgetBytes;
        if (!_isHeaderWritten) header.WriteTo(sink);
        for (_isHeaderWritten = true; sink.WrittenBytes < end;)
        {
            // One zero ends a key's versions, and another ends the list of keys. A key's length is therefore written plus one.
            if (!_versions.MoveNext())
            {
                if (_hasKey) sink.WriteNumber(0);
                sink.WriteNumber(0);
                return false;
            }

            if (_versions.Current.ModRevision > (header.Since ?? 0) && _readable.Accept(_versions.Current)) Write(sink, _versions.Current);
            else end -= OmittedBytes;
        }

        return true;
    }

    public void Dispose() => _versions.Dispose();

    private void Write(ISnapshotSink sink, KeyVersion version)
    {
        if (_readable.IsNewKey)
        {
            if (_hasKey) sink.WriteNumber(0);
            sink.WriteNumber(version.Key.Length + 1L);
            sink.Write(version.Key);
            _hasKey = true;
        }

        sink.WriteNumbers(version.ModRevision, version.CreateRevision, version.Version);
        sink.WriteId(version.Lease);
        sink.WriteNumber(version.ValueLength);
        sink.WriteValue(version);
    }
}
