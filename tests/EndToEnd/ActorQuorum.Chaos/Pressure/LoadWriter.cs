using ActorQuorum.Etcd;
using ActorQuorum.Proofs.Loads;
using Google.Protobuf;
using Grpc.Core;

namespace ActorQuorum.Chaos.Pressure;

/// <summary>Sends the operations of one writer of a shape. It repeats a refused one after a pause.</summary>
internal sealed class LoadWriter(PressurePlan plan, int number, Violations violations) : IDisposable
{
    private const int ConcurrentNestedTransactions = 4;

    private static readonly TimeSpan s_retryPause = TimeSpan.FromMilliseconds(200);

    private readonly LoadGenerator _generator = new(plan.Shape, number);
    private readonly NodeConnection _node = new(plan.GetMember(number));
    private readonly JournalUser _journal = new(plan.GetMember(number));
    private long _heldLease;

    public long Accepted { get; private set; }

    public long Refused { get; private set; }

    public string LastError { get; private set; } = "none";

    public Task LoadAsync(CancellationToken stop) => SendAllAsync(_generator.Load(), stop);

    public Task CleanUpAsync(CancellationToken stop) => SendAllAsync(_generator.CleanUp(), stop);

    /// <summary>Renews the writer's large lease, while it has one.</summary>
    public async Task RenewAsync(CancellationToken stop)
    {
        using var node = new NodeConnection(plan.GetMember(number));
        while (true)
        {
            await Task.Delay(TimeSpan.FromSeconds(1), stop);
            var lease = Volatile.Read(ref _heldLease);
            if (lease == 0) continue;
            try
            {
                if (await node.RenewAsync(lease, stop) || Volatile.Read(ref _heldLease) != lease) continue;
                violations.Add("a holder keeps its lease", $"writer {number} has lost its lease");
            }
            catch (RpcException) when (!stop.IsCancellationRequested)
            {
                // The next renewal may still be in time.
            }
        }
    }

    public void Dispose()
    {
        _node.Dispose();
        _journal.Dispose();
    }

    private async Task SendAllAsync(IEnumerable<LoadOperation> operations, CancellationToken stop)
    {
        foreach (var operation in operations)
            while (!await TrySendAsync(operation, stop))
                await Task.Delay(s_retryPause, stop);
    }

    private async Task<bool> TrySendAsync(LoadOperation operation, CancellationToken stop)
    {
        stop.ThrowIfCancellationRequested();
        try
        {
            await SendAsync(operation, stop);
            Accepted++;
            return true;
        }
        catch (RpcException e) when (e.StatusCode == StatusCode.NotFound)
        {
            // The lease has ended while its put or its revocation was repeated.
            return true;
        }
        catch (Exception e) when (e is RpcException or QuorumException)
        {
            stop.ThrowIfCancellationRequested();
            Refused++;
            LastError = e is RpcException failure ? failure.Status.Detail : e.Message;
            return false;
        }
    }

    private Task SendAsync(LoadOperation operation, CancellationToken stop) => operation switch
    {
        LoadOperation.Write { Request: LeaseGrantRequest grant } => GrantAsync(grant, stop),
        LoadOperation.Write write => WriteAsync(write.Request, stop),
        LoadOperation.Delete delete => DeleteAsync(delete.Request, stop),
        LoadOperation.HoldLease hold => HoldAsync(hold, stop),
        LoadOperation.AbandonLease abandon => AbandonAsync(abandon.Id, stop),
        LoadOperation.AppendEvents append => _journal.AppendAsync(append, stop),
        LoadOperation.DeleteEvents delete => _journal.DeleteAsync(delete, stop),
        _ => throw new ArgumentException($"{operation} is not known.", nameof(operation)),
    };

    /// <summary>Nested transactions strain the heap only together, so a lone writer sends several copies at once.</summary>
    private async Task WriteAsync(IMessage request, CancellationToken stop)
    {
        var writers = plan.Shape.Writers;
        var isNested = writers[number] == LoadKind.NestedTransactions;
        var copies = isNested ? ConcurrentNestedTransactions / writers.Count(kind => kind == LoadKind.NestedTransactions) : 1;
        await Task.WhenAll(Enumerable.Range(0, Math.Max(1, copies)).Select(_ => _node.SendAsync(request, stop)));
    }

    private async Task DeleteAsync(IMessage request, CancellationToken stop)
    {
        if (request is LeaseRevokeRequest) Volatile.Write(ref _heldLease, 0);
        await _node.SendAsync(request, stop);
    }

    private async Task GrantAsync(LeaseGrantRequest grant, CancellationToken stop)
    {
        try
        {
            await _node.SendAsync(grant, stop);
        }
        catch (RpcException e) when (e.StatusCode == StatusCode.FailedPrecondition)
        {
            // An earlier attempt has granted the lease, although its answer was lost.
        }
    }

    private async Task HoldAsync(LoadOperation.HoldLease hold, CancellationToken stop)
    {
        await GrantAsync(new() { ID = hold.Id, TTL = hold.TtlSeconds }, stop);
        Volatile.Write(ref _heldLease, hold.Id);
    }

    private async Task AbandonAsync(long lease, CancellationToken stop)
    {
        Volatile.Write(ref _heldLease, 0);
        LastError = "its lease has not ended";
        while ((await _node.AskAsync<LeaseTimeToLiveResponse>(new LeaseTimeToLiveRequest { ID = lease }, stop)).GrantedTTL > 0)
            await Task.Delay(s_retryPause, stop);
    }
}
