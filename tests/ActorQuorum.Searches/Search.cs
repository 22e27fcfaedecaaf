using System.Collections.Concurrent;
using System.Diagnostics;
using System.Reflection;
using System.Text.RegularExpressions;
using ActorQuorum.AkkaHosting.Tests.Searches;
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
using ActorQuorum.Tests.Searches;

namespace ActorQuorum.Searches;

/// <summary>One seed of a simulated run, or one comparison with a model on random inputs. It throws if a check fails.</summary>
internal sealed record Search(string Kind, string Name, Action Run)
{
    private static readonly SearchContext s_hosts = new(HostSearchTests.RunSeed, HostSearchTests.Options);

    /// <summary>This kind turns on events of the runtime, which would add to the allocations that other searches count.</summary>
    private const string LoneKind = "indexbuffers";

    /// <summary>Ends a run that would never end. A search takes seconds, but CI gives it a low priority.</summary>
    private static readonly TimeSpan s_maxTime = TimeSpan.FromMinutes(30);

    private static readonly TimeSpan s_journalTime = TimeSpan.FromSeconds(15);

    /// <summary>Seeds that have found a bug of the product.</summary>
    private static readonly (string Kind, ulong Seed)[] s_pastFailures =
    [
        ("exports", 9000), ("exports", 9006), ("exports", 9019), ("heldwrites", 9001), ("lives", 31006), ("lives", 31030), ("lives", 31051),
        ("clusters", 2256124),
    ];

    /// <summary>Each kind of run, and the number of its seeds in the standard set.</summary>
    public static (string Kind, int Seeds, Action<ulong> Run)[] Runs { get; } =
    [
        ("faults", 24, seed => new SimulationRun(FullWorkload.For(seed)).Execute()),
        ("single", 28, seed => new SimulationRun(FocusOnOneFault(seed)).Execute()),
        ("pressure", 24, seed => new PressureRun(new() { Seed = seed, IsHarsh = true }).Execute()),
        ("sick", 4, seed => new SickMinorityRun(new() { Seed = seed }).Execute()),
        ("full", 1, seed => new FullStoreRun(new() { Seed = seed }).Execute()),
        ("clusters", 8, seed => new JournalClustersRun(new() { Seed = seed, Duration = s_journalTime }).Execute()),
        ("operators", 48, seed => new JournalOperatorRun(new() { Seed = seed, Duration = s_journalTime }).Execute()),
        ("client", 20, seed => Require(ClientRun.Execute(seed))),
        ("storm", 8, seed => Require(ClientRun.ExecuteStorm(seed))),
        ("hosts", 8, RunHosts),
        ("decisions", 4, seed => new ProjectionControlTests().Random_decisions_leave_the_view_that_they_promise((int)seed)),
        ("constant", 4, seed => new VotingSimulationRun(new() { Seed = seed }).Execute()),
        ("access", 4, seed => new AccessSearch().Only_permitted_requests_are_served((int)seed)),
        ("logins", 12, seed => new OutdatedUsersTests().A_member_without_a_leader_revives_no_access((int)seed)),
        ("revocations", 2, seed => new LoggedRevocationTests().A_replaying_node_allows_only_what_every_later_state_allows((int)seed)),
        ("commands", 16, seed => new CommandSearch().Members_agree_and_each_command_does_what_it_says((int)seed)),
        ("damage", 4, seed => new DamageSearch().Damage_is_never_taken_for_data((int)seed)),
        ("disks", 40, seed => new DiskRollbackSearch().A_rollback_heals_or_waits_for_an_operator((int)seed)),
        ("journal", 48, seed => new JournalSearch().The_journal_equals_its_model((int)seed).GetAwaiter().GetResult()),
        ("losses", 6, seed => new JournalLossSearch().Lost_keys_and_wrong_files_give_no_wrong_state((int)seed).GetAwaiter().GetResult()),
        ("restores", 8, seed => new JournalRestoreSearch().A_restore_loses_only_what_its_backup_lacks((int)seed)),
        .. from type in typeof(Search).Assembly.GetTypes()
           from method in type.GetMethods()
           from kind in method.GetCustomAttributes<SearchKindAttribute>()
           select (kind.Name, kind.Seeds, method.CreateDelegate<Action<ulong>>()),
    ];

    /// <summary>The searches whose reach is measured, and which run on the random changes.</summary>
    public static List<Search> Standard =>
    [
        .. ModelSearches.Standard.Concat(Runs.SelectMany(runs => ForSeeds(runs.Kind, first: 1, runs.Seeds)))
            .Concat(s_pastFailures.SelectMany(past => ForSeeds(past.Kind, past.Seed, count: 1)))
            .Where(search => search.IsChosen),
    ];

    /// <summary>The variable SEARCH_NAMES can have a pattern, to see what some searches do alone.</summary>
    public bool IsChosen => Regex.IsMatch(Name, Environment.GetEnvironmentVariable("SEARCH_NAMES") ?? "");

    public static IEnumerable<Search> ForSeeds(string kind, ulong first, int count) => Enumerable.Range(0, count)
        .Select(number => first + (ulong)number)
        .Select(seed => new Search(kind, $"{kind} {seed}", () => Runs.Single(runs => runs.Kind == kind).Run(seed)));

    /// <summary>Uses all processors. Returns the failures.</summary>
    public static List<string> RunAll(List<Search> searches, Action<string> report)
    {
        ConcurrentQueue<Search> waiting = new(searches.Where(search => search.Kind != LoneKind));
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
                if (error is not null) failures.Enqueue($"{search.Name}: {error}");
                report($"{search.Name}: {(error is null ? "passed" : "FAILED")} in {clock.Elapsed.TotalSeconds:0.0} s");
            }
        }
    }

    /// <summary>Some faults need a healthy cluster, which is rare among all the others. So each kind gets its own seeds.</summary>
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
            if (s_hosts.Planner is null && s_hosts.Survey().Failure is { } withoutFaults) Assert.Fail(withoutFaults.Description);
            if (SeedOutcome.Run(s_hosts, seed, only: null).Failure is { } failure) Assert.Fail(failure.Description);
        }
    }
}
