using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.Locks;
using ActorQuorum.Stores;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.TestKit.Cluster.Calls;
using ActorQuorum.Tests.Models;

namespace ActorQuorum.PropertyTests.Clients;

/// <summary>
/// Callers and an operator take turns on one lock, while single requests fail. After each step, the holders, the waiters and the stored
/// keys must match a plain FIFO queue.
/// </summary>
internal sealed class LockQueueModel
{
    private const string Name = "lock";

    private readonly ProgramContext _program;
    private readonly FaultyGateway _gateway;
    private readonly QuorumStore _store;
    private readonly List<Caller> _queue = [];
    private readonly List<Action> _expectations = [];
    private readonly QuorumLocks[] _owners;
    private readonly Check.Invariants _invariants;
    private int _step;
    private string _lastAction = "none";

    private LockQueueModel(ProgramContext program, QuorumStore store)
    {
        _program = program;
        _store = store;
        _gateway = new(store.Gateway, program.Time);
        _owners = [CreateOwner(), CreateOwner()];
        _invariants = new(() => $"step {_step}, after: {_lastAction}, the model's queue: [{string.Join("; ", _queue)}]");
    }

    private Random Random => _program.Random;

    [PropertyTest("lock-queue", seeds: 8)]
    public static void Holders_and_waiters_match_a_plain_queue(ulong seed)
    {
        var cluster = new SimulatedCluster(1, seed);
        cluster.RunUntilLeader();
        var program = cluster.StartProgram("callers");
        var entrance = new ClientRouter(cluster, ClientRouterKind.Direct);
        program.Run(context => new LockQueueModel(context, entrance.Connect(program.Link, () => program.Process).Store).RunAsync(), 3000);
    }

    private QuorumLocks CreateOwner() => new(new(_gateway));

    private Task WaitAsync(double seconds) => Task.Delay(TimeSpan.FromSeconds(seconds), _program.Time);

    private async Task RunAsync()
    {
        var hasData = Random.OneIn(2);
        for (; _step < 200; _step++)
        {
            if (hasData && Random.OneIn(4)) await _store.PutAsync($"{Name}/{Random.Pick("data", "1", "b/")}{_step}", "");
            if (Random.OneIn(10))
            {
                var compaction = new CompactionRequest { Revision = await _store.PutAsync("other", "") };
                await _store.Gateway.ProposeAsync(new(CommandKind.Compact, compaction), default);
            }

            var isFaulty = Random.OneIn(7);
            _gateway.Fault = isFaulty ? (RequestFault)Random.Next(4) : null;
            _gateway.RequestsBeforeFault = Random.Next(Random.Pick(1, 4));
            if (_queue.Count <= Random.Next(6)) await JoinAsync();
            else if (isFaulty || Random.OneIn(2)) await LeaveAsync(Random.Pick(_queue));
            else await Random.Pick<Func<Caller, Task>>(RemoveKeyAsync, RemoveKeyAsync, RevokeAsync, DisposeAsync)(Random.Pick(_queue));
            await WaitAsync(0.2);
            _gateway.Fault = null;

            // A request that has failed is undone in the background (docs/reference/locks.md, "Acquiring and releasing").
            if (isFaulty) await WaitAsync(15);
            await CompareAsync();
        }
    }

    private void RecordAction(string action, Caller caller) =>
        _lastAction = $"{action} ({caller}), fault: {_gateway.Fault?.ToString() ?? "none"}";

    private bool IsAdmitted(Caller caller)
    {
        var inWay = _queue.TakeWhile(other => other != caller).Where(other => !(other.IsReader && caller.IsReader)).ToList();
        return inWay.Count < inWay.Append(caller).Min(other => other.Places);
    }

    private async Task<List<StoreEntry>> ListKeysAsync() =>
        [.. (await _store.RangeAsync(StoreRange.StartingWith($"{Name}/"))).Entries.Where(key => key.Lease != 0)
            .OrderBy(key => key.CreateRevision)];

    private async Task CompareAsync()
    {
        _expectations.ForEach(check => check());
        _expectations.Clear();
        var keys = await ListKeysAsync();
        var stored = keys.Select(key => $"{key.Key} created at {key.CreateRevision}");
        _invariants.RequireEqual("each holder and waiter has exactly one key", _queue.Count, keys.Count, stored);
        foreach (var (caller, key) in _queue.Zip(keys))
        {
            _invariants.RequireEqual("callers acquire in FIFO order once a slot is free", IsAdmitted(caller), caller.HasResult, caller);
            caller.Key = key;
            if (!caller.Request.IsCompleted) continue;
            var held = (await caller.Request)!;
            _invariants.Require("a holder keeps its lock while its key exists", held.IsHeld, caller);
            _invariants.RequireEqual("the fencing token is the key's create revision", key.CreateRevision, held.FencingToken, caller);
        }

        var holder = await Random.Pick(_owners).FindHolderAsync(Name, default);
        _invariants.RequireEqual("the reported holder owns the oldest key", keys.FirstOrDefault()?.Lease, holder?.Id, stored);
    }

    private async Task JoinAsync()
    {
        var places = Random.Pick(1, 1, 1, 2, 3);
        var caller = new Caller(_step, Random.Pick(_owners), places, IsReader: places == 1 && Random.OneIn(2), new());
        var isTry = Random.OneIn(3) || _gateway.Fault == RequestFault.Stuck;
        var wait = isTry ? TimeSpan.FromMilliseconds(Random.Pick(0, 50)) : Random.Pick(Timeout.InfiniteTimeSpan, TimeSpan.MaxValue);
        caller.Request = caller.IsReader
            ? caller.Owner.TryAcquireReadAsync(Name, wait, caller.Patience.Token)
            : caller.Owner.TryAcquireSemaphoreAsync(Name, places, wait, caller.Patience.Token);
        RecordAction($"join with a time limit of {wait}", caller);

        // Data that arrives during a try is no rival.
        await WaitAsync(0.001 * Random.Next(2));
        if (Random.OneIn(3)) await _store.PutAsync($"{Name}/passing", "");
        if (Random.OneIn(8))
        {
            await WaitAsync(0.001 * Random.Next(6));
            caller.Patience.Cancel();
        }

        await WaitAsync(_gateway.Fault is null ? 0.2 : FaultyGateway.RequestTime.TotalSeconds + 3);
        await _store.DeleteAsync($"{Name}/passing");
        if (caller.Request.IsCanceled) await WaitAsync(5);
        var hasCancelled = caller.Patience.IsCancellationRequested;
        if (isTry || hasCancelled) _invariants.Require("an attempt ends at its time limit or cancellation", caller.HasResult, caller);
        if (caller.Request.IsCanceled) _invariants.Require("only its caller cancels an attempt", hasCancelled, caller);
        else if (caller.Error is QuorumException) _invariants.Require("only a fault fails an attempt", _gateway.Fault is not null, caller);
        else if (!caller.Request.IsCompleted || await caller.Request is not null) _queue.Add(caller);
        else _invariants.Require("a free slot is never refused", isTry && (!IsAdmitted(caller) || _gateway.Fault is not null), caller);
    }

    private async Task LeaveAsync(Caller caller)
    {
        RecordAction("leave", caller);
        _queue.Remove(caller);
        if (!caller.Request.IsCompleted)
        {
            caller.Patience.Cancel();
            _expectations.Add(() => _invariants.Require("a cancelled waiter stops waiting", caller.Request.IsCanceled, caller));
            return;
        }

        var held = (await caller.Request)!;
        if (_gateway.Fault is null) _invariants.Require("a held lock can be released", await held.ReleaseAsync(), caller);
        await held.DisposeAsync();
        _expectations.Add(() => _invariants.RequireEqual(
            "a released lock is not held, and its token is cancelled", (false, true), (held.IsHeld, held.Lost.IsCancellationRequested),
            caller));
    }

    /// <summary>A holder learns of it without asking. A waiter queues again.</summary>
    private async Task ExpectLossAsync(Caller caller)
    {
        _queue.Remove(caller);
        if (!caller.Request.IsCompleted)
        {
            _queue.Add(caller);
            return;
        }

        var lost = (await caller.Request)!.Lost;
        _expectations.Add(() => _invariants.Require("a holder learns that its key is gone", lost.IsCancellationRequested, caller));
    }

    private async Task RemoveKeyAsync(Caller caller)
    {
        RecordAction("delete or overwrite the key", caller);
        await ExpectLossAsync(caller);
        if (Random.OneIn(4)) await _store.PutAsync(caller.Key.Key, "");
        else await _store.DeleteAsync(caller.Key.Key);
    }

    private async Task RevokeAsync(Caller caller)
    {
        RecordAction("revoke the lease", caller);

        // Several waiters would queue again in any order.
        var own = _queue.FindAll(other => other.Owner == caller.Owner);
        if (own.Count(other => !other.Request.IsCompleted) > 1) return;
        foreach (var other in own) await ExpectLossAsync(other);
        await _store.Leases.RevokeAsync(caller.Key.Lease);
    }

    private async Task DisposeAsync(Caller caller)
    {
        RecordAction("dispose the owner", caller);
        foreach (var other in _queue.FindAll(other => other.Owner == caller.Owner))
        {
            if (other.Request.IsCompleted) await ExpectLossAsync(other);
            else _expectations.Add(() => _invariants.Require("disposal ends waits", other.Error is ObjectDisposedException, other));
            _queue.Remove(other);
        }

        await caller.Owner.DisposeAsync().AsTask().WaitAsync(TimeSpan.FromSeconds(0.2), _program.Time);
        _owners[Array.IndexOf(_owners, caller.Owner)] = CreateOwner();
    }

    private sealed record Caller(int Step, QuorumLocks Owner, int Places, bool IsReader, CancellationTokenSource Patience)
    {
        public Task<QuorumLock?> Request { get; set; } = null!;

        public StoreEntry Key { get; set; } = null!;

        public bool HasResult => Request.IsCompleted;

        public Exception? Error => Request.Exception?.InnerException;

        public override string ToString() =>
            $"caller {Step}, {(IsReader ? "reader" : $"{Places} slots")}, "
            + $"{(HasResult ? Error?.Message ?? $"{Request.Status}" : "waiting")}";
    }
}
