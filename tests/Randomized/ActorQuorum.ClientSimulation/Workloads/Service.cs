using ActorQuorum.Client;
using ActorQuorum.Locks;
using ActorQuorum.Stores;
using ActorQuorum.TestKit;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.TestKit.Processes;

namespace ActorQuorum.ClientSimulation.Workloads;

/// <summary>One process with a real client, as the workloads see it.</summary>
internal sealed record Service(ProgramContext Program, QuorumClient Client, QuorumLocks Locks, Excuses Excuses)
{
    public string Name => Program.Name;

    public TimeSpan Now => Program.Time.GetElapsedTime(0);

    public QuorumStore Store => Client.Store;

    /// <summary>For how long the service has been able to reach a quorum.</summary>
    public TimeSpan ReachableTime => Excuses.GetReachableTime(Name);

    /// <summary>For how long its thread pool has been working.</summary>
    public TimeSpan UnblockedTime => Excuses.GetUnblockedTime(Name);

    /// <summary>For how long nothing has kept its calls from succeeding.</summary>
    public TimeSpan UndisturbedTime => ReachableTime < UnblockedTime ? ReachableTime : UnblockedTime;

    public Task PauseAsync(int maxMilliseconds) =>
        Task.Delay(TimeSpan.FromMilliseconds(Program.Random.Next(maxMilliseconds) + 1), Program.Time);

    public void Check(bool holds, string guarantee, string problem)
    {
        if (!holds) throw new GuaranteeViolationException(guarantee, $"{Name}: {problem}");
    }

    /// <summary>A call may fail only if its client has recently been unable to reach a quorum.</summary>
    public void CheckIsExcused(QuorumException error) => Check(UndisturbedTime <= Excuses.MaxSearch, "ClientsFindTheQuorum", error.Message);

    /// <summary>Starts a task whose exception fails the run.</summary>
    public void Start(Func<Service, Task> work) => _ = GuardAsync(work(this), SimulatedProcess.Current);

    private static async Task GuardAsync(Task work, SimulatedProcess process)
    {
        await work.ConfigureAwait(ConfigureAwaitOptions.ContinueOnCapturedContext | ConfigureAwaitOptions.SuppressThrowing);
        if (!work.IsCompletedSuccessfully) process.Lifetime.Fail(work.Exception?.InnerException ?? new TaskCanceledException(work));
    }
}
