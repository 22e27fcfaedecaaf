using ActorQuorum.Commands;
using ActorQuorum.Locks;
using ActorQuorum.Stores;
using ActorQuorum.TestKit.Cluster;

namespace ActorQuorum.Tests.Locks;

/// <summary>The base of tests that use locks on one simulated node, through a gateway that can delay or fail each request.</summary>
public abstract class SimulatedLockTests
{
    protected const string Name = "lock";

    /// <summary>The store without the gateway's faults.</summary>
    protected QuorumStore Store { get; private set; } = null!;

    protected QuorumLocks Locks { get; private set; } = null!;

    private protected HookedGateway Gateway { get; private set; } = null!;

    /// <summary>Returns null if the task succeeds.</summary>
    protected static async Task<QuorumError?> GetErrorAsync(Task task) =>
        (await Record.ExceptionAsync(() => task))?.ShouldBeOfType<QuorumException>().Error;

    protected void Run(Func<Task> test)
    {
        var cluster = new SimulatedCluster(1, seed: 1);
        cluster.RunUntilLeader();
        cluster.Run(async program =>
        {
            Store = program.Store;
            Gateway = new(Store.Gateway);
            await using (Locks = new(new(Gateway))) await test();
        });
    }

    protected async Task<int> CountKeysAsync() => (await Store.RangeAsync(StoreRange.StartingWith($"{Name}/"))).Entries.Count;

    private protected void Fail(CommandKind failing, QuorumError error) =>
        Gateway.BeforeAsync = (kind, _) => kind == failing ? throw new QuorumException(error, "failed") : Task.CompletedTask;
}
