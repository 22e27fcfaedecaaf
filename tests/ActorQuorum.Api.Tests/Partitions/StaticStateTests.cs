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
    private static readonly SemaphoreSlim s_leaked = new(1);
    private static readonly Dictionary<string, int> s_prices = new() { ["tea"] = 3 };
    private static readonly JsonSerializerOptions s_json = new();
    private static int s_seedsRun;

    [Fact]
    public void Programs_that_exclude_each_other_with_a_static_semaphore_fail() => Fail((cluster, faults) =>
    {
        cluster.StartProgram("ann", program => WriteAsync(program, s_contended));
        cluster.StartProgram("bob", program => WriteAsync(program, s_contended));
        faults.Run();
    }).Message.ShouldContain("exclude each other with the static semaphore StaticStateTests.s_contended");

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
        s_seedsRun++;
    }, Quick).Warnings.ShouldNotContain(warning => warning.Contains("static"));

    [Fact]
    public void An_initializer_that_needs_the_application_is_not_run_early() => FaultSearch.Run(Alone(async program =>
    {
        Startup.Region = "north";
        await program.Store.PutAsync("region", ReadRegion());
    }), Quick);

    [MethodImpl(MethodImplOptions.NoInlining)]
    private static string ReadRegion() => Settings.Region;

    private static async Task WriteAsync(ProgramContext program, SemaphoreSlim mutex)
    {
        await mutex.WaitAsync();
        await program.Store.PutAsync("key", program.Name);
        mutex.Release();
    }

    public sealed class Deduplicator : BackgroundService
    {
        private static HashSet<int> Seen { get; } = [];

        protected override async Task ExecuteAsync(CancellationToken stoppingToken) => Seen.Add(1);
    }

    private static class Startup
    {
        public static string? Region { get; set; }
    }

    private static class Settings
    {
        public static readonly string Region = Startup.Region ?? throw new InvalidOperationException("the application has not started");
    }
}
