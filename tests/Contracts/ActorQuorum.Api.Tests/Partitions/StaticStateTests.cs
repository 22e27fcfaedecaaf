using System.Runtime.CompilerServices;
using System.Text.Json;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.TestKit.Hosting;
using ActorQuorum.TestKit.Searches;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using static ActorQuorum.Api.Tests.Partitions.SearchTests;

namespace ActorQuorum.Api.Tests.Partitions;

/// <summary>A search names the static fields that its programs change. Each test has fields of its own, because they outlive it.</summary>
public sealed class StaticStateTests
{
    private static readonly SemaphoreSlim s_contended = new(1);
    private static readonly SemaphoreSlim s_uncontended = new(1);
    private static readonly SemaphoreSlim s_foreign = new(1);
    private static readonly SemaphoreSlim s_leaked = new(1);
    private static readonly Dictionary<string, int> s_prices = new() { ["tea"] = 3 };
    private static readonly JsonSerializerOptions s_json = new();
    private static int s_seedsRun;

    [Fact]
    public void Programs_that_exclude_each_other_with_a_static_semaphore_fail_unless_that_is_tolerated()
    {
        s_contended.CurrentCount.ShouldBe(1);
        Action<SimulatedCluster, SeededFaults> test = (cluster, faults) =>
        {
            cluster.StartProgram("ann", program => WriteAsync(program, s_contended));
            cluster.StartProgram("bob", program => WriteAsync(program, s_contended));
            faults.Run();
        };

        Fail(test).Message.ShouldContain("excluded each other with the static semaphore StaticStateTests.s_contended");
        FaultSearch.Run(test, Quick with { Tolerates = error => error.Message.Contains("s_contended") });
    }

    [Fact]
    public void Another_test_that_uses_a_static_semaphore_does_not_fail_the_search()
    {
        var runs = 0;
        FaultSearch.Run((cluster, faults) =>
        {
            // As with a test on another thread, the semaphore changes during the programs' steps in only one run.
            var isDisturbed = runs++ == 0;
            cluster.StartProgram("ann", _ => isDisturbed ? s_foreign.WaitAsync() : Task.CompletedTask);
            cluster.StartProgram("bob", _ => Task.FromResult(isDisturbed ? s_foreign.Release() : 0));
            faults.Run();
        }, Quick);
    }

    [Fact]
    public void One_program_may_use_a_static_semaphore() =>
        Summarize(Alone(program => Task.WhenAll(WriteAsync(program, s_uncontended), WriteAsync(program, s_uncontended))), Quick)
            .Warnings.ShouldContain(warning => warning.Contains("StaticStateTests.s_uncontended"));

    [Fact]
    public void A_failure_after_a_kill_names_the_static_field() =>
        Fail(Alone(program => WriteAsync(program, s_leaked)), Quick with { Faults = SearchFaults.ProgramCrashes, Timeout = default })
            .Message.Split('\n')[0].ShouldContain("static StaticStateTests.s_leaked");

    [Fact]
    public void A_static_collection_of_a_hosted_service_is_named() =>
        Summarize(Alone(program => program.StartHostAsync(builder => builder.Services.AddHostedService<Deduplicator>())), Quick)
            .Warnings.ShouldContain(warning => warning.Contains("static field Deduplicator.Seen."));

    [Fact]
    public void Constants_library_caches_and_the_tests_own_writes_are_not_named() => Summarize((cluster, faults) =>
    {
        s_seedsRun++;
        cluster.StartProgram("app", program => program.Store.PutAsync("price", JsonSerializer.Serialize(s_prices["tea"], s_json)));
        faults.Run();
        (++s_seedsRun).ShouldBePositive();
    }, Quick).Warnings.ShouldNotContain(warning => warning.Contains("static"));

    [Fact]
    public void The_search_runs_no_initializer_by_itself() => FaultSearch.Run(Alone(async program =>
    {
        Startup.Region = "north";
        if (program.Name == "never") await program.Store.PutAsync("connection", ReadConnection());
        await program.Store.PutAsync("region", ReadRegion());
        Startup.HasConnected.ShouldBeFalse();
    }), Quick);

    [MethodImpl(MethodImplOptions.NoInlining)]
    private static string ReadRegion() => Settings.Region;

    [MethodImpl(MethodImplOptions.NoInlining)]
    private static string ReadConnection() => Database.Connection;

    private static async Task WriteAsync(ProgramContext program, SemaphoreSlim mutex)
    {
        await mutex.WaitAsync();
        await program.Store.PutAsync("key", program.Name);
        mutex.Release();
    }

    public sealed class Deduplicator : BackgroundService
    {
        private static Lazy<HashSet<int>> Seen { get; } = new(() => []);

        protected override async Task ExecuteAsync(CancellationToken stoppingToken) => Seen.Value.Add(Seen.Value.Count);
    }

    private static class Startup
    {
        public static string? Region { get; set; }

        public static bool HasConnected { get; set; }
    }

    private static class Database
    {
        public static readonly string Connection = $"{Startup.HasConnected = true}";
    }

    private static class Settings
    {
        public static readonly string Region = Startup.Region ?? throw new InvalidOperationException("the application has not started");
    }
}
