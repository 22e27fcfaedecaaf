using ActorQuorum.Durability.Values;
using ActorQuorum.StateMachine.Lsm;
using ActorQuorum.StateMachine.Lsm.SortedRuns;
using ActorQuorum.StateMachine.Mvcc;

namespace ActorQuorum.StateMachine.Snapshots;

/// <summary>
/// Streams the key versions of a backup or a snapshot transfer into one sorted run of SSTables, using little memory. The versions must
/// arrive in key order, and newest first within a key.
/// </summary>
/// <param name="store">Receives the SSTables.</param>
/// <param name="values">Receives the large values.</param>
/// <param name="header">The header of the incoming snapshot.</param>
/// <param name="earlier">For an incremental transfer, the local snapshot on which the versions build. Otherwise null.</param>
/// <param name="current">The node's current index. Values that it already has on disk are not written again.</param>
#pragma warning disable CA1001 // Release disposes the writer, once the published state has its files.
internal sealed class IndexImport(
    ValueStore store, ValueCopier values, StateHeader header, SSTableManifest? earlier, KeyIndexRoot? current = null)
#pragma warning restore CA1001
{
    private readonly SortedRunWriter _writer = new(store, header.Watermark, earlier?.Runs ?? LayerStack.Empty);
    private readonly Dictionary<long, int> _keysByLease = new(earlier?.KeysByLease ?? []);
    private readonly KeySizes _emptySizes = new() { MinDiskBytes = store.Options.InlineBytes + 1 };

    /// <summary>The size of the live keys and their newest versions.</summary>
    private StoredBytes _liveBytes = new(earlier?.Sizes.LatestBytes ?? 0, earlier?.Sizes.LatestDiskBytes ?? 0);
    private byte[]? _key;

    /// <summary>The current key's live version in the earlier snapshot.</summary>
    private KeyVersion? _earlierVersion;

    /// <summary>
    /// Called with the maximum size of an SSTable before each file is started and before it is completed, so that the owner can free disk
    /// space.
    /// </summary>
    public Action<long>? EnsureFreeSpace { get; init; }

    /// <summary>
    /// Whether the earlier snapshot contains everything up to <paramref name="revision"/>, which an incremental transfer omits.
    /// </summary>
    public bool HasUpTo(long revision) => revision <= (earlier?.Header.Revision ?? 0);

    public void Add(KeyVersion version)
    {
        if (HasUpTo(version.ModRevision)) return;
        if (_key is null) EnsureFreeSpace?.Invoke(_writer.FileBytes);
        if (!version.HasKey(_key)) BeginKey(version);
        if (_earlierVersion is not null) version.Shadow(_earlierVersion);
        if (_emptySizes.BelongsOnDisk(version)) version.MoveTo(store, StoreValue(version).Location);
        if (_writer.MustEndBefore(version))
        {
            EnsureFreeSpace?.Invoke(_writer.FileBytes);
            _writer.EndFileAtOnce(version);
            EnsureFreeSpace?.Invoke(_writer.FileBytes);
        }

        _writer.Add(version);
    }

    /// <summary>Makes all files durable, and returns the manifest of the resulting index.</summary>
    public SSTableManifest Complete()
    {
        EnsureFreeSpace?.Invoke(_writer.FileBytes);
        _writer.Complete(requiresFile: earlier is null);
        values.Complete();
        var runs = earlier?.Runs ?? LayerStack.Empty;
        if (_writer.Files.Count > 0) runs = runs.WithNewest(new SortedRun(_writer.Files));
        var latest = _emptySizes with { LatestBytes = _liveBytes.Keys, LatestDiskBytes = _liveBytes.Values };
        return new(header, runs, latest.WithHistory(runs.MeasureHistory(header.Compacted)), header.Compacted, _keysByLease);
    }

    /// <inheritdoc cref="SortedRunWriter.Dispose"/>
    /// <summary>
    /// Allows the new files to be garbage-collected. If they are to be used, the published state must already refer to them.
    /// </summary>
    public void Release() => _writer.Dispose();

    private void BeginKey(KeyVersion newest)
    {
        _key = newest.Key;
        _earlierVersion = earlier?.Runs.FindLive(newest.Key);
        if (_earlierVersion is not null) UpdateTotals(_earlierVersion, sign: -1);
        if (newest.IsLive) UpdateTotals(newest, sign: 1);
    }

    private ValueReference StoreValue(KeyVersion version) =>
        FindKnown(version) is { } known && values.TryShare(known, version.Value.Span) ? known : values.Add(version.Value.Span);

    /// <summary>Returns where the node's current index stores this version's value, or null.</summary>
    private ValueReference? FindKnown(KeyVersion version)
    {
        if (current is not { } index || version.ModRevision > index.Revision) return null;
        try
        {
            return index.FindLive(version.Key, version.ModRevision)?.Reference;
        }
        catch (ValueUnavailableException)
        {
            return null;
        }
    }

    private void UpdateTotals(KeyVersion live, int sign)
    {
        var size = _emptySizes.Measure(live, withKey: true);
        _liveBytes = sign > 0 ? _liveBytes + size : _liveBytes - size;
        if (live.Lease == 0) return;
        var count = _keysByLease.GetValueOrDefault(live.Lease) + sign;
        if (count == 0) _keysByLease.Remove(live.Lease);
        else _keysByLease[live.Lease] = count;
    }
}
