using ActorQuorum.Scheduling;
using ActorQuorum.TestKit.Cluster;

namespace ActorQuorum.PropertyTests.JournalReaders;

/// <summary>Runs a test as a program beside one simulated node.</summary>
internal static class VirtualTime
{
    public static void Simulate(ulong seed, Func<ProgramContext, Task> test)
    {
        var cluster = new SimulatedCluster(1, seed);
        cluster.RunUntilLeader();
        cluster.StartProgram("readers").Run(test, withinSeconds: 3000);
    }

    public static Task PassAsync(double seconds, CancellationToken stop = default) =>
        Task.Delay(TimeSpan.FromSeconds(seconds), Scheduler.Time, stop);

    public static async Task WithinAsync(double seconds, Func<bool> condition, Func<string> describe)
    {
        for (var waited = 0.0; waited < seconds && !condition(); waited += 0.1) await PassAsync(0.1);
        condition().ShouldBeTrue(describe());
    }

    /// <summary>Returns null unless the task has failed with a <see cref="QuorumException"/>.</summary>
    public static QuorumError? GetError(Task task) => (task.Exception?.InnerException as QuorumException)?.Error;

    public static async Task<QuorumError?> WaitForErrorAsync(Task task)
    {
        await Task.WhenAny(task);
        if (GetError(task) is null) await task;
        return GetError(task);
    }
}
