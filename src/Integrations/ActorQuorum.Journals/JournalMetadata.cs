using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.JournalFormats;
using ActorQuorum.Scheduling;
using ActorQuorum.Stores;

namespace ActorQuorum.Journals;

/// <summary>Reads which offsets one cluster of a journal has issued, so that queries and projections can validate their own.</summary>
internal sealed class JournalMetadata(QuorumStore store, PersistenceKeys keys, bool waitsForQuorum = false)
{
    private readonly StoreReader _reader = new(store, waitsForQuorum);

    /// <summary>Coalesces the reads of the metadata with those of other queries. Null if this query reads it itself.</summary>
    public CoalescedRead? SharedRead { get; set; }

    /// <summary>
    /// Validates each response for the metadata, which includes the slices that are assigned to the cluster. It throws if the query must
    /// not continue.
    /// </summary>
    public Func<RangeResponse, CancellationToken, Task>? CheckSliceAssignment { get; set; }

    /// <summary>Which repairs an index query must not pass. If there are none, the stored repairs are not decoded.</summary>
    public RepairCheck Repairs { get; set; }

    /// <summary>Returns the key range of the metadata: the eras, the repairs, the last write and the cluster's slice assignment.</summary>
    public static KeyInterval GetRange(PersistenceKeys keys) => new(keys.Eras.Memory, keys.Map.Memory);

    /// <summary>Verifies that a query can resume from an offset.</summary>
    /// <exception cref="UnknownOffsetException">This cluster has not issued the offset, or has lost it.</exception>
    public async Task RequireIssuedAsync(long offset, CancellationToken cancellationToken)
    {
        var (issued, _) = await ReadOffsetsAsync(cancellationToken).AnyContext();
        if (!issued.Contains(offset)) throw QueryErrors.NotIssued(keys, issued, offset);
    }

    /// <summary>Reads the journal's metadata (see <see cref="GetRange"/>) at a single revision.</summary>
    public async Task<(RangeResponse Found, long Revision)> ReadAsync(CancellationToken cancellationToken)
    {
        var reader = SharedRead is { } shared ? new(store, waitsForQuorum) { Send = (_, token) => shared.ReadAsync(token) } : _reader;
        var (found, revision) = await reader.RangeAsync(GetRange(keys).ToRequest(0), cancellationToken).AnyContext();
        if (CheckSliceAssignment is { } check) await check(found, cancellationToken).AnyContext();
        return (found, revision);
    }

    /// <summary>
    /// Reads which offsets the cluster has issued. An offset is derived from its write's revision and epoch (a numbered section of the
    /// index).
    /// </summary>
    public async Task<(IssuedOffsets Issued, long Revision)> ReadOffsetsAsync(CancellationToken cancellationToken)
    {
        var (issued, revision, _) = await ReadOffsetsAndRepairsAsync(cancellationToken).AnyContext();
        return (issued, revision);
    }

    public async Task<(IssuedOffsets Issued, long Revision, List<Repair> Repairs)> ReadOffsetsAndRepairsAsync(
        CancellationToken cancellationToken)
    {
        var (found, revision) = await ReadAsync(cancellationToken).AnyContext();
        var eras = found.Kvs.FirstOrDefault(entry => entry.Key == keys.Eras) ?? new();
        var last = found.Kvs.FirstOrDefault(entry => entry.Key == keys.LastWrite) ?? new();

        // The append command stores its last offset in the last-write key. If a plain transaction stored the last events, it has left that
        // key empty, and the last offset must be computed from the current epoch, which has its own key.
        var epoch = last.Value == PackedWriter.Empty
            ? Epoch.Read((await _reader.RangeAsync(new() { Key = keys.Epoch }, cancellationToken).AnyContext()).Response)
            : Epoch.First;

        // An append has started a new epoch between the two reads. Combining it with the older last write would yield offsets that were
        // never issued, so read both again.
        if (epoch.Start > revision) return await ReadOffsetsAndRepairsAsync(cancellationToken).AnyContext();
        var repairs = Repairs == RepairCheck.None ? null : found.Kvs.FirstOrDefault(entry => entry.Key == keys.Repairs);
        var issued = IssuedOffsets.Decode(keys, eras.Value.Span, last.Value.Span, last.ModRevision, epoch);
        return (issued, revision, Repair.DecodeAll(keys, repairs is null ? default : repairs.Value.Span));
    }
}
