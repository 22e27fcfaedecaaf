using System.Collections.Concurrent;
using System.Diagnostics;
using System.Reflection;
using System.Text.RegularExpressions;
using ActorQuorum.AkkaHosting.Tests.Randomized;
using ActorQuorum.ClientSimulation;
using ActorQuorum.Proofs;
using ActorQuorum.Proofs.JournalClusters;
using ActorQuorum.Proofs.JournalOperators;
using ActorQuorum.Proofs.Pressure;
using ActorQuorum.Proofs.SickMinorities;
using ActorQuorum.TestKit;
using ActorQuorum.TestKit.Faults;
using ActorQuorum.TestKit.Searches;
using ActorQuorum.TestKit.Voting;
using ActorQuorum.Tests.Models;

namespace ActorQuorum.PropertyTests;

/// <summary>A randomized test: its name on the command line, its number of seeds in CI, and the property that it checks.</summary>
internal sealed record TestKind(string Kind, int Seeds, string Property, Action<ulong> Run);

/// <summary>One seed of a simulated run, or one comparison with a model on random inputs. It throws if a check fails.</summary>
internal sealed record SeededRun(string Kind, string Name, string Property, string ReplayArguments, Action Run)
{
    private static readonly SearchContext s_hosts = new(HostSearchTests.RunSeed, HostSearchTests.Options);

    /// <summary>This kind runs alone, because it enables runtime events that would add to the allocations that other tests count.</summary>
    private const string LoneKind = "index-buffers";

    /// <summary>The timeout for a run that hangs. A test takes seconds, but CI runs it at low priority.</summary>
    private static readonly TimeSpan s_maxTime = TimeSpan.FromMinutes(30);

    private static readonly TimeSpan s_journalTime = TimeSpan.FromSeconds(15);

    /// <summary>Seeds that have found a bug of the product.</summary>
    private static readonly (string Kind, ulong Seed)[] s_pastFailures =
    [
        ("journal-export-consistency", 9000), ("journal-export-consistency", 9006), ("journal-export-consistency", 9019),
        ("journal-write-interleavings", 9001), ("journal-write-interleavings", 1090000),
        ("journal-lifecycle-model", 31006), ("journal-lifecycle-model", 31030), ("journal-lifecycle-model", 31051),
        ("clusters", 2256124), ("hosts", 6061), ("hosts", 2395366), ("storm", 2430682), ("cluster-lineage", 920146),
        ("rollbacks", 9100006), ("journal-model", 2832264),
    ];

    /// <summary>Each kind of run, and the number of its seeds in the standard set.</summary>
    public static TestKind[] Runs { get; } =
    [
        new("faults", 24, "Raft is safe and histories are linearizable under all faults",
            seed => new SimulationRun(FullWorkload.For(seed)).Execute()),
        new("single", 28, "Raft is safe and recovers from one kind of fault",
            seed => new SimulationRun(FocusOnOneFault(seed)).Execute()),
        new("pressure", 24, "The store stays correct under memory and disk pressure",
            seed => new PressureRun(new() { Seed = seed, IsHarsh = true }).Execute()),
        new("sick", 4, "A sick minority does not stop the cluster",
            seed => new DegradedMinorityRun(new() { Seed = seed }).Execute()),
        new("full", 1, "A full store rejects writes and recovers",
            seed => new FullStoreRun(new() { Seed = seed }).Execute()),
        new("clusters", 8, "Journals on several clusters lose no acknowledged event",
            seed => new JournalClustersRun(new() { Seed = seed, Duration = s_journalTime }).Execute()),
        new("operators", 48, "Operator actions lose no acknowledged event",
            seed => new JournalOperatorRun(new() { Seed = seed, Duration = s_journalTime }).Execute()),
        new("client", 20, "Client guarantees hold under faults",
            seed => Require(ClientRun.Execute(seed))),
        new("storm", 8, "Client guarantees hold under overload",
            seed => Require(ClientRun.ExecuteStorm(seed))),
        new("hosts", 8, "Hosted Akka applications keep their invariants under faults",
            RunHosts),
        Create("decisions", 4, () => new ProjectionControlTests().Random_decisions_leave_the_view_that_they_promise),
        new("constant", 4, "Broadcast election has at most one leader",
            seed => new VotingSimulationRun(new() { Seed = seed, Nodes = 1 + (int)(seed % 6) }).Execute()),
        Create("access-control-model", 4, () => new AccessControlTests().Only_permitted_requests_are_served),
        Create("leaderless-access", 12, () => new OutdatedUsersTests().A_member_without_a_leader_revives_no_access),
        Create("replayed-revocations", 2,
            () => new LoggedRevocationTests().A_replaying_node_allows_only_what_every_later_state_allows),
        Create("resumed-watches", 4, () => new ResumedWatchTests().A_resumed_watch_neither_skips_nor_repeats_a_change),
        Create("command-model", 16, () => new CommandModelTests().Members_agree_and_each_command_does_what_it_says),
        Create("file-corruption", 4, () => new CorruptionTests().Corruption_is_never_taken_for_data),
        Create("disk-rollbacks", 40, () => new DiskRollbackTests().A_rollback_heals_or_waits_for_an_operator),
        CreateAsync("journal-model", 48, () => new JournalModelTests().The_journal_equals_its_model),
        .. from type in typeof(SeededRun).Assembly.GetTypes()
           from method in type.GetMethods()
           from kind in method.GetCustomAttributes<PropertyTestAttribute>()
           select new TestKind(kind.Name, kind.Seeds, method.Name, method.CreateDelegate<Action<ulong>>()),
    ];

    /// <summary>The tests that the coverage gate and the mutation run execute.</summary>
    public static List<SeededRun> Standard =>
    [
        .. GateUnitTests.Standard.Concat(Runs.SelectMany(runs => ForSeeds(runs.Kind, first: 1, runs.Seeds)))
            .Concat(s_pastFailures.SelectMany(past => ForSeeds(past.Kind, past.Seed, count: 1)))
            .Where(search => search.IsChosen),
    ];

    /// <summary>Whether the name matches the regular expression in the environment variable SEARCH_NAMES, if that is set.</summary>
    public bool IsChosen => Regex.IsMatch(Name, Environment.GetEnvironmentVariable("SEARCH_NAMES") ?? "");

    public static IEnumerable<SeededRun> ForSeeds(string kind, ulong first, int count) =>
        from number in Enumerable.Range(0, count)
        let seed = first + (ulong)number
        let runs = Runs.Single(runs => runs.Kind == kind)
        select new SeededRun(kind, $"{kind} {seed}", runs.Property, $"{kind} {seed}", () => runs.Run(seed));

    /// <summary>Uses all processors. Returns the failures.</summary>
    public static List<string> RunAll(List<SeededRun> searches, Action<string> report)
    {
        ConcurrentQueue<SeededRun> waiting = new(searches.Where(search => search.Kind != LoneKind));
        ConcurrentQueue<string> failures = [];
        var threads = Enumerable.Range(0, Environment.ProcessorCount).Select(_ => new Thread(Work)).ToList();
        threads.ForEach(thread => thread.Start());
        threads.ForEach(thread => thread.Join());
        searches.FindAll(search => search.Kind == LoneKind).ForEach(waiting.Enqueue);
        Work();
        return [.. failures];

        void Work()
        {
            while (waiting.TryDequeue(out var search))
            {
                var clock = Stopwatch.StartNew();
                using var limit = new Timer(_ => Environment.FailFast($"{search.Name} hangs"), null, s_maxTime, s_maxTime);
                var error = Record.Exception(search.Run);
                if (error is not null) failures.Enqueue(FailureReport.Create(search, error));
                report($"{search.Name}: {(error is null ? "passed" : "FAILED")} in {clock.Elapsed.TotalSeconds:0.0} s");
            }
        }
    }

    /// <summary>Wraps a unit test that takes a seed. Each run gets a new instance of the test's class.</summary>
    private static TestKind Create(string kind, int seeds, Func<Action<int>> test) =>
        new(kind, seeds, test().Method.Name, seed => test()((int)seed));

    private static TestKind CreateAsync(string kind, int seeds, Func<Func<int, Task>> test) =>
        new(kind, seeds, test().Method.Name, seed => test()((int)seed).GetAwaiter().GetResult());

    /// <summary>Gives each kind of fault its own seeds, because some faults need a healthy cluster, which other faults make rare.</summary>
    private static SimulationOptions FocusOnOneFault(ulong seed)
    {
        var kind = Nemesis.All[(int)(seed % (ulong)Nemesis.All.Length)];
        return FullWorkload.For(seed) with
        {
            Nodes = 3, Duration = TimeSpan.FromSeconds(12), Faults = [kind], UsesAllFaults = true, Upgrades = false, LargeSnapshots = false,
            Changes = kind == FaultKind.InterruptedChange,
            ValueFiles = kind is FaultKind.DamageValues or FaultKind.InterruptedReclaim or FaultKind.PowerLoss ? true : null,
        };
    }

    private static void Require((string? Violated, string Report) run)
    {
        if (run is (not null, var report)) Assert.Fail(report);
    }

    private static void RunHosts(ulong seed)
    {
        // The seeds share one survey, whose state is not thread-safe.
        lock (s_hosts)
        {
            if (s_hosts.Planner is null && s_hosts.RunBaseline().Failure is { } withoutFaults) Assert.Fail(withoutFaults.Description);
            if (SeedOutcome.Run(s_hosts, seed, only: null).Failure is { } failure) Assert.Fail(failure.Description);
        }
    }
}
