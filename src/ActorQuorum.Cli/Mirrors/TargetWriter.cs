using System.Buffers.Binary;
using System.Security.Cryptography;
using ActorQuorum.Cli.Invocation;
using ActorQuorum.Etcd;
using Google.Protobuf;

namespace ActorQuorum.Cli.Mirrors;

/// <summary>
/// Writes to the target of <c>aq mirror</c>, and stops the mirror if another client has changed the target, because the target has the only
/// copy of that client's write.
/// </summary>
/// <remarks>
/// <para>The state file holds a <see cref="TargetRecord"/> of what the mirror has written. Each batch is written in these steps:</para>
/// <list type="number">
/// <item>Read the batch's keys, and check that the target is still at the recorded revision.</item>
/// <item>Record the result that the batch will have, so that a restarted mirror can tell its own last write from another client's.</item>
/// <item>Send the batch as a transaction, on the condition that none of its keys has changed since step 1.</item>
/// </list>
/// <para>
/// An unexpected revision is not yet another client's write. The mirror may have missed the response to its last batch, or a lease that an
/// interrupted <c>--finish</c> attached may have expired. All keys are then read and compared with the record.
/// </para>
/// </remarks>
internal sealed class TargetWriter(MirrorSide target, MirrorState state)
{
    private const int MaxBatchKeys = 128;
    private const int MaxBatchBytes = 512 << 10;

    /// <summary>How often a batch is sent while leases that expire in the target keep changing its keys.</summary>
    private const int MaxAttempts = 100;

    /// <summary>The revision of the target at which it last had only the mirror's writes.</summary>
    public long Revision => Record.Revision;

    /// <summary>Set by <see cref="StartAsync"/>, unless the state file has it.</summary>
    private TargetRecord Record => state.TargetRecord!;

    /// <summary>Checks the target before the first write. A new mirror needs an empty target.</summary>
    /// <param name="isConfirmed">Whether the operator has passed <c>--continue-from</c>.</param>
    public async Task StartAsync(bool isConfirmed)
    {
        if (state.TargetRecord is not null)
        {
            await CheckAsync();
            return;
        }

        if (!state.IsNew && !isConfirmed)
        {
            throw new CommandFailedException(
                $"{state.Path} has no record of the mirror's writes, so it cannot show whether another client has written to the target. "
                + $"If none has, add --continue-from {state.Revision}.");
        }

        var revision = await ReadRevisionAsync();
        var digest = 0UL;
        await foreach (var pair in target.ReadAsync(revision))
        {
            if (state.IsNew)
            {
                throw new CommandFailedException(
                    "the target has keys, which a mirror would delete. Use an empty cluster, or pass the --state file of "
                        + "the mirror that wrote these keys.");
            }

            digest += HashVersion(pair);
        }

        state.TargetRecord = new(revision, digest);
    }

    /// <summary>Fails if another client has changed the target.</summary>
    public async Task CheckAsync()
    {
        if (await FindOtherWriteAsync() is not { } change) return;
        throw new CommandFailedException(
            $"{change}. The mirror has stopped, because it would undo that change. To use the target as it is, add --finish "
            + "--without-source. To mirror again, use an empty target and a new --state.");
    }

    /// <summary>Describes how another client has changed the target, or brings the record up to date and returns null.</summary>
    public async Task<string?> FindOtherWriteAsync()
    {
        var record = Record;
        var revision = await ReadRevisionAsync();
        if (revision == record.Revision) return null;
        var versions = 0UL;
        var newValues = 0UL;
        KeyValue? written = null;
        await foreach (var pair in target.ReadAsync(revision))
        {
            versions += HashVersion(pair);
            if (pair.ModRevision <= record.Revision) continue;
            if (pair.ModRevision != record.NextRevision) return Describe(pair);
            written = pair;
            newValues += HashValue(pair.Key, pair.Value, pair.Lease);
        }

        var isUnchanged = written is null && versions == record.Digest;
        var hasNextBatch = record.NextDigest != record.Digest && versions + newValues == record.NextDigest;
        if (!isUnchanged && !hasNextBatch)
            return written is null ? "another client has deleted keys in the target, or the target was restored" : Describe(written);
        state.SaveTarget(new(revision, versions));
        return null;

        static string Describe(KeyValue pair) => $"another client has written the key '{MirrorSide.NameKey(pair.Key)}' in the target";
    }

    /// <summary>Applies changes in batched transactions, and returns their number.</summary>
    /// <param name="changes">The changes, at most one per key.</param>
    /// <param name="beforeBatch">Runs before each transaction.</param>
    public async Task<long> WriteAsync(IAsyncEnumerable<RequestOp> changes, Action? beforeBatch = null)
    {
        List<RequestOp> batch = [];
        var sizeBytes = 0;
        var count = 0L;
        await foreach (var change in changes)
        {
            if (batch.Count == MaxBatchKeys || sizeBytes + change.CalculateSize() > MaxBatchBytes) await FlushAsync();
            batch.Add(change);
            sizeBytes = sizeBytes + change.CalculateSize();
            count++;
        }

        await FlushAsync();
        return count;

        async Task FlushAsync()
        {
            beforeBatch?.Invoke();
            if (batch.Count > 0) await WriteBatchAsync(batch);
            batch = [];
            sizeBytes = 0;
        }
    }

    /// <summary>Applies a change unless its key has changed since it was read. The write is not recorded.</summary>
    public Task WriteIfUnchangedAsync(RequestOp change, KeyValue read) =>
        target.SendAsync(new() { Compare = { IsAt(read.Key, read.ModRevision) }, Success = { change } });

    private static Compare IsAt(ByteString key, long revision) =>
        new() { Key = key, Target = Compare.Types.CompareTarget.Mod, ModRevision = revision };

    /// <summary>A key with a lease does not count, because it can expire without any client's write.</summary>
    private static ulong HashVersion(KeyValue pair) =>
        pair.Lease == 0 ? Hash(new() { Key = pair.Key, ModRevision = pair.ModRevision }) : 0;

    private static ulong HashValue(ByteString key, ByteString value, long lease) =>
        lease == 0 ? Hash(new() { Key = key, Value = value }) : 0;

    private static ulong Hash(KeyValue pair) => BinaryPrimitives.ReadUInt64BigEndian(SHA256.HashData(pair.ToByteArray()));

    private async Task WriteBatchAsync(List<RequestOp> batch)
    {
        for (var attempt = 0; attempt < MaxAttempts; attempt++)
        {
            var (revision, before) = await ReadKeysAsync(batch);
            if (revision != Record.Revision)
            {
                // If a key changes between the read and this check, the transaction's conditions fail.
                await CheckAsync();
            }

            var request = new TxnRequest { Compare = { before.Select(pair => IsAt(pair.Key, pair.ModRevision)) }, Success = { batch } };
            var remaining = before.Where(pair => pair.ModRevision > 0).Aggregate(Record.Digest, (sum, pair) => sum - HashVersion(pair));
            var puts = batch.Select(change => change.RequestPut).Where(put => put is not null).ToList();
            var values = puts.Aggregate(0UL, (sum, put) => sum + HashValue(put.Key, put.Value, put.Lease));
            ulong GetDigest(long at) =>
                puts.Aggregate(remaining, (sum, put) => sum + HashVersion(new() { Key = put.Key, ModRevision = at, Lease = put.Lease }));

            var next = Record.Revision + 1;
            var digest = GetDigest(next);
            state.SaveTarget(Record with { NextRevision = next, NextDigest = digest + values });
            var response = await target.SendAsync(request);
            var written = response.Header.Revision;

            // A transaction creates a revision unless it only deletes keys that do not exist.
            if (response.Succeeded && response.Responses.Any(result => result.ResponseDeleteRange is not { Deleted: 0 }))
            {
                if (written == next)
                {
                    state.TargetRecord = new(next, digest);
                    return;
                }

                state.SaveTarget(Record with { NextRevision = written, NextDigest = GetDigest(written) + values });
            }

            // The conditions also fail when the call was retried, and its first attempt had taken effect.
            var digestBefore = Record.Digest;
            await CheckAsync();
            if (response.Succeeded || Record.Digest != digestBefore) return;
        }

        throw new CommandFailedException("leases keep expiring in the target. Run the same command again to continue.");
    }

    /// <summary>Reads the keys of a batch at one revision. A key that does not exist has the revision zero.</summary>
    private async Task<(long Revision, KeyValue[] Keys)> ReadKeysAsync(List<RequestOp> batch)
    {
        // etcd 3.7 omits the lease from a keys-only read, so the values are read too if any key has a lease.
        var keys = batch.ConvertAll(MirrorSide.GetKey);
        var hasNoLeases = keys.Select(key => new Compare { Key = key, Target = Compare.Types.CompareTarget.Lease, Lease = 0 });
        var response = await target.TxnAsync(new() { Compare = { hasNoLeases }, Success = { Read(keysOnly: true) } });
        if (!response.Succeeded) response = await target.TxnAsync(new() { Success = { Read(keysOnly: false) } });
        var pairs = keys.Zip(response.Responses, (key, result) => result.ResponseRange.Kvs.FirstOrDefault() ?? new() { Key = key });
        return (GetRevision(response.Header), [.. pairs]);

        IEnumerable<RequestOp> Read(bool keysOnly) =>
            keys.Select(key => new RequestOp { RequestRange = new() { Key = key, KeysOnly = keysOnly } });
    }

    private async Task<long> ReadRevisionAsync() => GetRevision(await target.ReadHeaderAsync());

    private long GetRevision(ResponseHeader header) => header.ClusterId == state.Target
        ? header.Revision
        : throw new CommandFailedException("--to is now a different cluster. Use an empty target and a new --state.");
}
