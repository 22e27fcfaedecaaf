using ActorQuorum.TestKit.Cluster.Programs;
using ActorQuorum.TestKit.Programs;
using Akka.Actor;
using Akka.Coordination;

namespace ActorQuorum.AkkaHosting.Tests.Simulation;

/// <summary>Uses a lease as a shard does: it runs a child while it holds the lease, and stops the child when the lease is lost.</summary>
internal sealed class LeaseOwner(ProgramSet programs, ProgramProcess program, ProgramClient client, QuorumLease lease)
    : UntypedActor
{
    private static readonly TimeSpan s_maxPause = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan s_maxWorkTime = TimeSpan.FromSeconds(3);

    private readonly LocksAreExclusive _invariant = programs.Locks;
    private LockTenure? _holder;
    private IActorRef? _worker;
    private bool _isLost;

    private enum Step
    {
        Acquire,
        Acquired,
        Lost,
    }

    protected override void PreStart() => Self.Tell(Step.Acquire);

    protected override void OnReceive(object message) => program.Run(() =>
    {
        var (self, cell) = (Self, (ActorCell)Context);
        switch (message)
        {
            case Step.Acquire:
                program.Start(() => AcquireAsync(self, cell));
                break;
            case Step.Acquired:
                StartWorker();
                break;
            case Step.Lost when _worker is not null:
                _isLost = true;
                Context.Stop(_worker);
                break;
            case Terminated:
                _worker = null;
                program.Start(() => ReleaseAsync(self, _holder!));
                break;
        }
    });

    private void StartWorker()
    {
        var holder = _holder = new(lease.Settings.LeaseName, program, lease.HeldLock!);
        _isLost = false;
        if (lease.CheckLease()) _invariant.Begin(holder);
        var disturbance = programs.MaybeInjectHolderFault(program, client) - programs.Cluster.Now;
        var lifetime = disturbance > TimeSpan.Zero ? disturbance : programs.Random.Between(TimeSpan.Zero, s_maxWorkTime);
        Action<LockTenure> work = _invariant.RecordWork;
        Action onStopped = static () => { };
        _worker = Context.Watch(Context.ActorOf(Props.Create(() => new Worker(holder, work, onStopped, lifetime))));
    }

    private async Task AcquireAsync(IActorRef self, ActorCell cell)
    {
        if (await IsSuccessfulAsync(lease.Acquire(_ => self.Tell(Step.Lost), cell))) self.Tell(Step.Acquired);
        else await RetryAsync(self);
    }

    /// <summary>If the key was deleted, this waits until the lease reports the loss.</summary>
    private async Task ReleaseAsync(IActorRef self, LockTenure holder)
    {
        while (_invariant.IsDeleted(holder) && lease.CheckLease()) await program.DelayAsync(s_maxPause);
        _invariant.End(holder, _isLost);
        await IsSuccessfulAsync(lease.Release());
        await RetryAsync(self);
    }

    private async Task RetryAsync(IActorRef self)
    {
        await program.DelayAsync(s_maxPause);
        self.Tell(Step.Acquire);
    }

    private static async Task<bool> IsSuccessfulAsync(Task<bool> request)
    {
        try
        {
            return await request;
        }
        catch (LeaseException)
        {
            return false;
        }
    }
}
