using ActorQuorum.AkkaHosting.Singletons;
using ActorQuorum.AkkaHosting.Tests.Harness;
using Akka;
using Akka.Actor;
using Akka.Hosting;

namespace ActorQuorum.AkkaHosting.Tests.Singletons;

public sealed class SingletonShutdownTests
{
    [Fact]
    public async Task The_wait_for_a_singleton_ends_with_its_system_although_no_notification_arrives()
    {
        var system = (ExtendedActorSystem)ActorSystem.Create("shop", "akka { loglevel = OFF, stdout-loglevel = OFF }");
        var silent = new TerminationWatcher(system.Provider);
        var waiting = TerminationWatcher.WaitAsync(system, silent);
        waiting.IsCompleted.ShouldBeFalse();

        system.Abort();

        await waiting.InTime();
    }

    [Fact]
    [Trait("Length", "medium")]
    public async Task A_quorum_singleton_moves_while_its_old_system_is_still_shutting_down()
    {
        await using var quorum = await InMemoryCluster.StartAsync(3);
        var runs = new InstanceTracker();
        var nodes = await Task.WhenAll(quorum.Nodes.Select(node => ShopNode.StartAsync(
            node,
            akka => akka.AddHocon("akka.coordinated-shutdown.phases.before-cluster-shutdown.timeout = 1h", HoconAddMode.Prepend)
                .WithQuorumSingleton<Clerk>("clerk", (_, _, _, _) => Props.Create(() => new Clerk(runs))),
            cluster: null)));
        string[] running = [];
        await Eventually.ShouldBeAsync(() => (running = runs.Running).Length == 1, "the singleton runs");

        // Two systems shut down at once, so the leadership must find the third node.
        var survivor = nodes.Last(node => Clerk.GetAddress(node.System) != running[0]);
        var slowTask = new TaskCompletionSource<Done>();
        foreach (var shutdown in nodes.Where(node => node != survivor).Select(node => CoordinatedShutdown.Get(node.System)))
        {
            shutdown.AddTask(CoordinatedShutdown.PhaseBeforeClusterShutdown, "slow", () => slowTask.Task);
            _ = shutdown.Run(CoordinatedShutdown.ClrExitReason.Instance);
        }

        await Eventually.ShouldBeAsync(() => runs.Running.SequenceEqual([Clerk.GetAddress(survivor.System)]), "the singleton moves");
        foreach (var node in nodes) await node.DisposeAsync();
    }
}
