using ActorQuorum.Stores;
using ActorQuorum.TestKit.Cluster;

namespace ActorQuorum.EndToEnd.Tests.Partitions;

/// <summary>Runs a scenario in the simulator. Every task that controls the cluster completes synchronously, in virtual time.</summary>
internal sealed class SimulatedTestbed : ITestbed
{
    private readonly SimulatedCluster _cluster;
    private readonly Dictionary<string, SimulatedProgram> _programs;

    public SimulatedTestbed(ulong seed, string[] programs)
    {
        _cluster = new(ITestbed.Nodes.Length, seed);
        _programs = programs.ToDictionary(name => name, name => _cluster.StartProgram(name));
        _cluster.RunUntilConverged();
    }

    public Task<T> Start<T>(string program, Func<Application, Task<T>> work) =>
        _programs[program].Run(context => Task.FromResult(work(new(context.Store, context.Locks, context.Time))));

    public Task<Task<T>> StartAndLoseResponseAsync<T>(string program, string key, Func<Application, Task<T>> write)
    {
        var leader = _cluster.RunUntilLeader();
        var revision = leader.Revision;
        var writing = Start(program, write);
        _cluster.RunUntil(() => leader.Revision > revision, "the write is applied");
        Isolate(program);
        return Task.FromResult(writing);
    }

    public void Partition(params string[][] sides) => _cluster.Partition(sides);

    public void Isolate(string program) => _cluster.Isolate(_programs[program]);

    public void Heal() => _cluster.Heal();

    public void Crash(string program) => _cluster.Crash(_programs[program]);

    public Task CrashLeaderAsync()
    {
        _cluster.Crash(_cluster.RunUntilLeader());
        return Task.CompletedTask;
    }

    public Task RunForAsync(TimeSpan time)
    {
        _cluster.RunFor(time);
        return Task.CompletedTask;
    }

    public Task RunUntilAsync(Func<bool> condition, string what)
    {
        _cluster.RunUntil(condition, what, withinSeconds: 120);
        return Task.CompletedTask;
    }

    public Task RunUntilLeaderlessAsync(params string[] nodes) => RunUntilAsync(
        () => !nodes.Contains(_cluster.Leader?.Name)
            && _cluster.Nodes.All(node => node.Actors!.View.Core.Leader.IsNone == nodes.Contains(node.Name)),
        "the nodes have noticed the partition");

    public Task<StoreEntry?> ReadSettledAsync(string key)
    {
        _cluster.RunFor(TimeSpan.FromSeconds(15));
        return Task.FromResult(_cluster.Run(program => program.Store.GetAsync(key)));
    }
}
