using ActorQuorum.TestKit.Clients;
using ActorQuorum.TestKit.Cluster.Programs;
using ActorQuorum.TestKit.Programs;
using Akka.Actor;
using Akka.Configuration;
using Akka.Coordination;

namespace ActorQuorum.AkkaHosting.Tests.Simulation;

/// <summary>Actor systems that compete for one <see cref="QuorumLease"/>.</summary>
internal sealed class LeaseWorkload(ProgramSet programs) : IWorkload
{
    public const string Name = SimulatedLeaseHolder.KeyPrefix + "a shard";

    private const int Systems = 3;

    private readonly List<ProgramProcess> _started = [];
    private bool _isFinished;

    public void Start()
    {
        for (var number = 1; number <= Systems; number++)
        {
            programs.Start($"lease owner {number}", StartOwnerAsync, (client, clock) =>
                new QuorumSetup(client.Store) { LockOptions = new() { Holder = "a lease owner", Time = clock } });
        }

        LockOperator.Start(programs, Name);
    }

    public void Finish(double withinSeconds)
    {
        var invariant = programs.Locks;
        var counts = invariant.GetCounts(Name);
        var taken = counts.Taken;
        programs.Cluster.RunUntil(() => counts.Taken > taken, "the lease has a new holder", withinSeconds);
        programs.Cluster.RunUntil(() => !invariant.HasDeletedHolder(Name), "every holder has learned of its loss", withinSeconds);
        _isFinished = true;
        foreach (var program in _started) program.Process.Crash();
    }

    private Task StartOwnerAsync(ProgramProcess program, ProgramClient client)
    {
        if (_isFinished) return Task.CompletedTask;
        _started.Add(program);
        var timeToLive = TimeSpan.FromSeconds(2 + programs.Random.Below(2));
        var timeouts = new TimeoutSettings(timeToLive / 3, timeToLive, new QuorumLeaseOptions().OperationTimeout);
        var system = (ExtendedActorSystem)program.Process.System;
        var lease = new QuorumLease(new(Name, program.Name, timeouts, Config.Empty), system);
        system.ActorOf(Props.Create(() => new LeaseOwner(programs, program, client, lease)), "owner");
        return Task.CompletedTask;
    }
}
