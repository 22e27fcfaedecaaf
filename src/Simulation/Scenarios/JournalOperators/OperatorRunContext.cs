using ActorQuorum.Core;
using ActorQuorum.JournalFormats;
using ActorQuorum.Journals.Exports;
using ActorQuorum.Scheduling;
using ActorQuorum.StateMachine;
using ActorQuorum.TestKit;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.TestKit.Programs;

namespace ActorQuorum.Proofs.JournalOperators;

/// <summary>
/// The environment that the actors, operators and projections of a <see cref="JournalOperatorRun"/> share: virtual clock, seeded random
/// numbers, fake clusters and reference model. It also starts their simulated processes.
/// </summary>
internal sealed class OperatorRunContext
{
    private static readonly TimeSpan s_maxCancelDelay = TimeSpan.FromMilliseconds(150);

    private readonly ProgramSet _programs;

    public OperatorRunContext(SimulationOptions options)
    {
        // This simulated cluster stores no data. It only supplies the virtual clock and hosts the processes.
        Clock = new(CommandSet.Current, nodes: 1, options.Seed);
        _programs = new(Clock, options with { Faults = [] });
        Network = new(Random);
        Network.Clusters[JournalMap.FirstClusterName] = Network.Create();
        Keys = Random.OneIn(2) ? [new("events")] : [new("events"), new("snapshots")];

        // The last persistence ID is so long that the journal stores it as a hash.
        Ids = [.. Enumerable.Range(0, 4).Select(i => $"{i}-{Random.Below(9999)}".PadRight(i == 3 ? 70 : 0))];
    }

    public SimulatedCluster Clock { get; }

    public SplitMix64 Random => _programs.Random;

    public FakeClusterNetwork Network { get; }

    public StateLedger Ledger { get; } = new();

    /// <summary>The key prefix of the journal, followed by that of the snapshot store if it differs.</summary>
    public PersistenceKeys[] Keys { get; }

    public string[] Ids { get; }

    /// <summary>The current address of each cluster, by name. The first cluster's address is always its name.</summary>
    public Dictionary<string, string> Addresses { get; } = new() { [JournalMap.FirstClusterName] = JournalMap.FirstClusterName };

    public bool IsEnding { get; set; }

    /// <summary>The number of simulated processes that have not finished.</summary>
    public int Running { get; private set; }

    /// <summary>Creates plugins that are configured with the first cluster only, and discover the others.</summary>
    public PluginProcess Connect(string firstAddress = JournalMap.FirstClusterName, bool isForCopy = false) =>
        new(Keys, keys => Network.Route(keys, new() { [JournalMap.FirstClusterName] = firstAddress }, isForCopy: isForCopy));

    public void Trace(FormattableString step) => Clock.TraceFault(step);

    public void ThrowIfRanOnOtherThread() => _programs.Host.ThrowIfRanOnOtherThread();

    public void Start(string name, Func<Task> work) => _programs.Start(name, async (_, _) =>
    {
        Running++;
        await work();
        Running--;
    });

    /// <summary>Starts a process that repeats a step until the run ends. An expected store error aborts only the current step.</summary>
    public void Repeat(string name, TimeSpan maxPause, Func<Task> step) => Start(name, async () =>
    {
        while (!IsEnding)
        {
            await Task.Delay(Random.Between(TimeSpan.FromMilliseconds(1), maxPause), Scheduler.Time);
            await TryAsync(name, step);
        }
    });

    /// <summary>Runs a step, and returns false if it failed with an expected error or was canceled.</summary>
    public async Task<bool> TryAsync(string name, Func<Task> step)
    {
        try
        {
            await step();
            return true;
        }
        catch (Exception e) when (e is QuorumException or OperationCanceledException or InvalidLineException or UnknownOffsetException)
        {
            Trace($"{name} fails: {e.Message}");
            return false;
        }
    }

    /// <summary>Runs an operator's command, and cancels it after a random delay in one case out of three.</summary>
    public async Task RunInterruptiblyAsync(Func<CancellationToken, Task> command)
    {
        using var cancellation = new CancellationTokenSource(Timeout.InfiniteTimeSpan, Scheduler.Time);
        if (!IsEnding && Random.OneIn(3)) cancellation.CancelAfter(Random.Below(s_maxCancelDelay));
        await command(cancellation.Token);
    }
}
