using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.JournalFormats;
using ActorQuorum.Journals;
using ActorQuorum.Journals.PersistenceIds;
using ActorQuorum.Journals.Slicing;
using ActorQuorum.Journals.Writing;
using ActorQuorum.StateMachine.Operations;
using ActorQuorum.Stores;
using ActorQuorum.TestKit;
using ActorQuorum.TestKit.Cluster.Programs;
using ActorQuorum.TestKit.Programs;
using Google.Protobuf;

namespace ActorQuorum.Proofs.Loads;

/// <summary>
/// Executes the operations that a <see cref="LoadGenerator"/> produces for one load-test writer, by sending them to a simulated cluster
/// through a real client.
/// </summary>
internal sealed class LoadSender(ProgramProcess program, ProgramClient client)
{
    /// <summary>The approximate index overhead per key, excluding the key itself.</summary>
    private const int KeyOverheadBytes = 150;

    /// <summary>Nested transactions are slow to parse, so their cost is weighted to make a run send fewer of them.</summary>
    private const int NestedCostFactor = 8;

    private static readonly PersistenceKeys s_journal = new("pressure");
    private static readonly TimeSpan s_renewalPause = TimeSpan.FromSeconds(1);

    private readonly QuorumStore _store = client.Store;
    private readonly Dictionary<string, long> _highest = [];
    private readonly HashSet<long> _heldLeases = [];

    /// <summary>Estimates how much an operation adds to the store or to the log.</summary>
    public static long GetCostBytes(LoadOperation operation) => operation switch
    {
        LoadOperation.Write(TxnRequest { Success: [{ RequestTxn: not null }, ..] } txn) => NestedCostFactor * txn.CalculateSize(),
        LoadOperation.Write(TxnRequest txn) => txn.CalculateSize() + (KeyOverheadBytes * txn.Success.Count),
        LoadOperation.Write(var request) => request.CalculateSize() + KeyOverheadBytes,
        LoadOperation.AppendEvents append => (append.Events * append.EventBytes) + (AppendRecord.UntaggedKeys * KeyOverheadBytes),
        _ => 0,
    };

    /// <summary>Sends one operation, without retrying it.</summary>
    /// <exception cref="QuorumException">The operation was rejected, or its outcome is unknown.</exception>
    public async Task SendAsync(LoadOperation operation)
    {
        switch (operation)
        {
            case LoadOperation.Write(var request):
                await ProposeAsync(request);
                break;
            case LoadOperation.Delete(var request):
                await ProposeAsync(request);
                if (request is LeaseRevokeRequest revoke) _heldLeases.Remove(revoke.ID);
                break;
            case LoadOperation.HoldLease(var id, var ttlSeconds):
                await ProposeAsync(new LeaseGrantRequest { ID = id, TTL = ttlSeconds });
                _heldLeases.Add(id);
                program.Start(() => RenewAsync(id));
                break;
            case LoadOperation.AbandonLease(var id):
                _heldLeases.Remove(id);
                break;
            case LoadOperation.AppendEvents append:
                await AppendAsync(append);
                break;
            case LoadOperation.DeleteEvents(var id, var keptEvents):
                var last = await GetHighestAsync(id) - keptEvents;
                if (last > 0) await new IdDeleter(JournalRouter.ForOneCluster(_store, s_journal), id, actor: null)
                    .DeleteAsync(last, mayExceed: null, default);
                break;
        }
    }

    private static CommandKind GetKind(IMessage request) => request switch
    {
        PutRequest => CommandKind.Put,
        DeleteRangeRequest => CommandKind.DeleteRange,
        CompactionRequest => CommandKind.Compact,
        TxnRequest => CommandKind.Txn,
        LeaseGrantRequest => CommandKind.LeaseGrant,
        LeaseRevokeRequest => CommandKind.LeaseRevoke,
        _ => throw new ArgumentException($"A load has no {request.Descriptor.Name}.", nameof(request)),
    };

    private async Task ProposeAsync(IMessage request)
    {
        var result = await client.Client.Gateway.ProposeAsync(new(GetKind(request), request), default);

        // The NOSPACE alarm can enter the log just before this command, which then fails when it is applied.
        if (result.Error == EtcdErrors.NoSpace) throw new QuorumException(QuorumError.NoSpace, result.Error);

        // The client has retried a write that had already taken effect, and after a crash the cluster no longer has its result. This counts
        // as a success.
        if (result.Error == Rejection.ResponseNotKept.Error) return;

        // These errors are expected: a lease can expire before its put arrives, and a retried grant, revocation or compaction may already
        // have been applied.
        var isExpected = result.Error is null or EtcdErrors.NoSuchLease
            || (request is LeaseGrantRequest && result.Error == Rejection.LeaseExists.Error)
            || (request is CompactionRequest && result.Error == Rejection.Compacted.Error);
        if (!isExpected) throw new GuaranteeViolationException("ValidRequestsSucceed", $"a {request.Descriptor.Name}: {result.Error}");
    }

    private async Task RenewAsync(long id)
    {
        while (_heldLeases.Contains(id))
        {
            try
            {
                await client.Client.Gateway.QueryAsync(
                    new(CommandKind.LeaseKeepAlive, new LeaseKeepAliveRequest { ID = id }), Consistency.Serializable, default);
            }
            catch (QuorumException)
            {
                // Ignored, because ServiceProbes separately checks that keep-alives succeed.
            }

            await Task.Delay(s_renewalPause, program.Time);
        }
    }

    private async Task<long> GetHighestAsync(string id)
    {
        if (_highest.TryGetValue(id, out var known)) return known;
        var (highest, _) = await new EventReader(new(_store), s_journal).ReadHighestAsync(KeyName.Of(id), default);
        return highest;
    }

    private async Task AppendAsync(LoadOperation.AppendEvents append)
    {
        var highest = await GetHighestAsync(append.PersistenceId);
        var write = new RecordWrite(append.PersistenceId, highest, default);
        for (var i = 1; i <= append.Events; i++)
            write.Add([new(highest + i, 0, "", "", [], new(0, "", new byte[append.EventBytes]))], append.EventBytes);

        // Drop the cached sequence number first, so that it is read from the store again if this write fails.
        _highest.Remove(append.PersistenceId);
        await new RecordCommitter(_store, s_journal).CommitAsync([write]);
        await write.Task;
        _highest[append.PersistenceId] = highest + append.Events;
    }
}
