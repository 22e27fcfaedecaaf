using System.Runtime.InteropServices;
using ActorQuorum.Durability.Tables;
using ActorQuorum.Durability.Values;
using ActorQuorum.StateMachine.History;

namespace ActorQuorum.StateMachine.Index;

/// <summary>Writes the rows of a <see cref="KeyFile"/>. Each kind of row must arrive in the order in which a run lists it.</summary>
internal sealed class KeyFileWriter
{
    private readonly ValueStore _store;
    private readonly BlockWriter _output;
    private readonly TableWriter _heads;
    private readonly TableWriter _others;
    private readonly TableWriter _changes;
    private readonly TableWriter _leaseKeys;
    private readonly KeyFileSummary _summary = new();
    private readonly KeySizes _sizes;
    private readonly byte[] _rowKey = new byte[256];
    private byte[]? _firstKey;
    private byte[] _lastKey = [];

    public KeyFileWriter(ValueStore store)
    {
        (_store, _output, _sizes) = (store, new(store), new() { MinDiskBytes = store.Options.InlineBytes + 1 });
        (_heads, _others, _changes, _leaseKeys) = (new(_output, hasFilter: true), new(_output), new(_output), new(_output));
    }

    public ValueFile File => _output.File;

    /// <param name="version">The version.</param>
    /// <param name="isNewest">Whether it is the first one of its key.</param>
    /// <param name="coversLive">Whether the key is live below the new file.</param>
    /// <param name="reference">The place of its value. Null puts the value into the row.</param>
    public void Add(KeyVersion version, bool isNewest, bool coversLive, ValueReference? reference)
    {
        var isHead = isNewest && (version.IsLive || coversLive);
        var row = (isHead ? _heads : _others).Add(version.Key, version.ModRevision);
        if (isHead)
        {
            row.Signed(_summary.NetKeys);
            _summary.NetKeys += (version.IsLive ? 1 : 0) - (coversLive ? 1 : 0);
        }

        row.Number(
            (version.IsLive ? KeyFile.IsLive : 0) | (coversLive ? KeyFile.CoversLive : 0)
            | (version.Lease != 0 ? KeyFile.HasLease : 0) | (reference is null ? 0 : KeyFile.HasReference));
        if (version.IsLive)
        {
            row.Number(version.ModRevision - version.CreateRevision);
            row.Number(version.Version);
        }

        if (version.Lease != 0) row.Number(version.Lease);
        if (reference is var (_, location, length, crc))
        {
            row.Number(location);
            row.Number(length);
            row.Checksum(crc);
            ref var use = ref CollectionsMarshal.GetValueRefOrAddDefault(_summary.ValueFiles, ValueFiles.GetNumber(location), out _);
            use = (use.UsedBytes + length, Math.Max(use.End, (uint)location + length));
        }
        else
        {
            row.Bytes(version.Value.Span);
        }

        (_firstKey, _lastKey) = (_firstKey ?? version.Key, version.Key);
        _summary.Bytes += _sizes.Measure(version, withKey: isNewest);
        _summary.FirstRevision = Math.Min(_summary.FirstRevision, version.ModRevision);
        _summary.LastRevision = Math.Max(_summary.LastRevision, version.ModRevision);
    }

    public void Add(in KeyChange change)
    {
        var row = _changes.Add(KeyFile.ToRowKey(change.Revision, change.Key, _rowKey));
        row.Number(_summary.History.Keys);
        row.Number(_summary.History.Values);
        row.Signed(change.NetKeys);
        row.Number(change.History.Keys);
        row.Number(change.History.Values);
        _summary.History += change.History;
    }

    public void AddLeaseKey(KeyVersion newest) => _leaseKeys.Add(KeyFile.ToRowKey(newest.Lease, newest.Key, _rowKey));

    /// <summary>Makes the file durable. It stays <see cref="ValueFileState.Open"/>.</summary>
    public KeyFile Complete()
    {
        _summary.Roots = [_heads.Complete(), _others.Complete(), _changes.Complete(), _leaseKeys.Complete()];
        _output.Complete();
        (_summary.SizeBytes, _summary.Crc) = (File.SizeBytes, _output.Crc);
        (_summary.LowKey, _summary.HighKey) = (ToBound(_firstKey ?? []), ToBound(_lastKey));
        return new(_store, File, _summary);
    }

    private static byte[] ToBound(byte[] key) => key[..Math.Min(key.Length, KeyFileSummary.MaxBoundBytes)];
}
