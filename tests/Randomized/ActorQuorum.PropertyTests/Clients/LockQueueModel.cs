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

    private LockQueueModel(ProgramContext program, QuorumStore store)
    {
        _program = program;
        _store = store;
        _gateway = new(store.Gateway, program.Time);
        _owners = [CreateOwner(), CreateOwner()];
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
        for (var step = 0; step < 200; step++)
        {
            if (hasData && Random.OneIn(4)) await _store.PutAsync($"{Name}/{Random.Pick("data", "1", "b/")}{step}", "");
            if (Random.OneIn(10)) await _store.Gateway.ProposeAsync(StringCommands.Compact(await _store.PutAsync("other", "")), default);
            var isFaulty = Random.OneIn(7);
            _gateway.Fault = isFaulty ? (RequestFault)Random.Next(4) : null;
            _gateway.RequestsBeforeFault = Random.Next(Random.Pick(1, 4));
            if (_queue.Count <= Random.Next(6)) await JoinAsync();
            else if (isFaulty || Random.OneIn(2)) await LeaveAsync(Random.Pick(_queue));
            else await Random.Pick<Func<Caller, Task>>(RemoveKeyAsync, RemoveKeyAsync, RevokeAsync, DisposeAsync)(Random.Pick(_queue));
            await WaitAsync(0.2);
            _gateway.Fault = null;
            if (isFaulty) await WaitAsync(15);
            await CompareAsync();
        }
    }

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
        keys.Count.ShouldBe(_queue.Count);
        foreach (var (caller, key) in _queue.Zip(keys))
        {
            caller.Request.IsCompleted.ShouldBe(IsAdmitted(caller));
            caller.Key = key;
            if (!caller.Request.IsCompleted) continue;
            var held = (await caller.Request)!;
            (held.IsHeld, held.FencingToken).ShouldBe((true, key.CreateRevision));
        }

        ((await Random.Pick(_owners).FindHolderAsync(Name, default))?.Id).ShouldBe(keys.FirstOrDefault()?.Lease);
    }

    private async Task JoinAsync()
    {
        var places = Random.Pick(1, 1, 1, 2, 3);
        var caller = new Caller(Random.Pick(_owners), places, IsReader: places == 1 && Random.OneIn(2), new());
        var isTry = Random.OneIn(3) || _gateway.Fault == RequestFault.Stuck;
        var wait = isTry ? TimeSpan.FromMilliseconds(Random.Pick(0, 50)) : Random.Pick(Timeout.InfiniteTimeSpan, TimeSpan.MaxValue);
        caller.Request = caller.IsReader
            ? caller.Owner.TryAcquireReadAsync(Name, wait, caller.Patience.Token)
            : caller.Owner.TryAcquireSemaphoreAsync(Name, places, wait, caller.Patience.Token);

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
        if (isTry || caller.Patience.IsCancellationRequested) caller.Request.IsCompleted.ShouldBeTrue();
        if (caller.Request.IsCanceled) caller.Patience.IsCancellationRequested.ShouldBeTrue();
        else if (caller.Request.Exception?.InnerException is QuorumException) _gateway.Fault.ShouldNotBeNull();
        else if (!caller.Request.IsCompleted || await caller.Request is not null) _queue.Add(caller);
        else (isTry && (!IsAdmitted(caller) || _gateway.Fault is not null)).ShouldBeTrue("a free place is refused");
    }

    private async Task LeaveAsync(Caller caller)
    {
        _queue.Remove(caller);
        if (!caller.Request.IsCompleted)
        {
            caller.Patience.Cancel();
            _expectations.Add(() => caller.Request.IsCanceled.ShouldBeTrue());
            return;
        }

        var held = (await caller.Request)!;
        if (_gateway.Fault is null) (await held.ReleaseAsync()).ShouldBeTrue();
        await held.DisposeAsync();
        _expectations.Add(() => (held.IsHeld, held.Lost.IsCancellationRequested).ShouldBe((false, true)));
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
        _expectations.Add(() => lost.IsCancellationRequested.ShouldBeTrue());
    }

    private async Task RemoveKeyAsync(Caller caller)
    {
        await ExpectLossAsync(caller);
        if (Random.OneIn(4)) await _store.PutAsync(caller.Key.Key, "");
        else await _store.DeleteAsync(caller.Key.Key);
    }

    private async Task RevokeAsync(Caller caller)
    {
        // Several waiters would queue again in any order.
        var own = _queue.FindAll(other => other.Owner == caller.Owner);
        if (own.Count(other => !other.Request.IsCompleted) > 1) return;
        foreach (var other in own) await ExpectLossAsync(other);
        await _store.Leases.RevokeAsync(caller.Key.Lease);
    }

    private async Task DisposeAsync(Caller caller)
    {
        foreach (var other in _queue.FindAll(other => other.Owner == caller.Owner))
        {
            if (other.Request.IsCompleted) await ExpectLossAsync(other);
            else _expectations.Add(() => (other.Request.Exception?.InnerException).ShouldBeOfType<ObjectDisposedException>());
            _queue.Remove(other);
        }

        await caller.Owner.DisposeAsync().AsTask().WaitAsync(TimeSpan.FromSeconds(0.2), _program.Time);
        _owners[Array.IndexOf(_owners, caller.Owner)] = CreateOwner();
    }

    private sealed record Caller(QuorumLocks Owner, int Places, bool IsReader, CancellationTokenSource Patience)
    {
        public Task<QuorumLock?> Request { get; set; } = null!;

        public StoreEntry Key { get; set; } = null!;
    }
}
