using System.Collections.Concurrent;
using ActorQuorum.Server.Tests.Clients;
using ActorQuorum.Stores;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Options;

namespace ActorQuorum.Server.Tests.Hosting;

public sealed class SettingsTests
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task The_changes_of_a_transaction_appear_together_even_after_a_bad_value(bool isEmbedded)
    {
        await using var served = await ServedNode.StartAsync();
        var log = new RecordingLoggers();
        await using var app = await Replica.StartAsync(isEmbedded ? Replica.Embedded : served.Connection, builder => Add(builder), log);
        var (store, seen) = (app.Get<QuorumStore>(), new ConcurrentQueue<Pair>());
        using var listening = app.Get<IOptionsMonitor<Pair>>().OnChange(seen.Enqueue);

        await store.PutAsync("settings/Pair/Left", "no number").InTime();
        await Eventually.ShouldBeAsync(() => log.Has("rejected revision"), "the bad value is logged");
        for (var i = 1; i <= 30; i++)
            await store.CommitAsync(new StoreTransaction().Put("settings/Pair/Left", $"{i}").Put("settings/pair:right", $"\uFEFF{i}"));

        await Eventually.ShouldBeAsync(() => seen.LastOrDefault()?.Left == 30, "the last change has arrived");
        seen.ShouldAllBe(pair => pair.Left == pair.Right);
        await store.DeleteAsync(StoreRange.StartingWith("settings/")).InTime();
        await Eventually.ShouldBeAsync(() => seen.Last().Left == -1, "the earlier source counts again");
        await app.StopAsync().InTime();
    }

    [Fact]
    public async Task Reload_reads_the_keys_again()
    {
        await using var node = await QuorumNode.StartLocalAsync();
        using var settings = (ConfigurationRoot)new ConfigurationBuilder().AddQuorum(new(new SilentWatches(node)), "settings/").Build();
        await node.Store.PutAsync("settings/Title", "new").InTime();

        await Eventually.ShouldBeAsync(
            () =>
            {
                settings.Reload();
                return settings["Title"] == "new";
            },
            "a reload has the setting");
    }

    [Fact]
    public async Task A_document_with_a_syntax_error_degrades_the_health_check()
    {
        await using var served = await ServedNode.StartAsync();
        await served.Store.PutAsync("settings/Pair", """{"Left": 1}""").InTime();
        await using var app = await Replica.StartAsync(
            served.Connection, builder => builder.AddQuorumConfiguration("settings/").Services.AddHealthChecks().AddActorQuorum());

        foreach (var (document, status) in new[] { ("""{"Left": 2""", HealthStatus.Degraded), ("""{"Left": 2}""", HealthStatus.Healthy) })
        {
            await served.Store.PutAsync("settings/Pair", document).InTime();
            await Eventually.ShouldBeAsync(
                async () => (await app.Get<HealthCheckService>().CheckHealthAsync()).Status == status, $"{status}");
        }
    }

    [Fact]
    public async Task A_client_has_the_settings_before_the_host_is_built()
    {
        await using var served = await ServedNode.StartAsync();
        await served.Store.PutAsync("settings/Pair/Left", "7").InTime();

        await using var app = await Replica.StartAsync(served.Connection, builder =>
        {
            Add(builder);
            builder.Configuration["Pair:Left"].ShouldBe("7");
        });

        // This makes the builder build and dispose its providers.
        ((IConfigurationBuilder)app.Configuration).Sources.RemoveAt(0);
        await served.Store.PutAsync("settings/Pair/Left", "8").InTime();
        await Eventually.ShouldBeAsync(() => app.Configuration["Pair:Left"] == "8", "the provider still follows");
    }

    [Fact]
    [Trait("Length", "medium")]
    public async Task A_start_during_an_outage_fails_clearly_unless_the_settings_are_optional()
    {
        await using var served = await ServedNode.StartAsync();
        await served.Store.PutAsync("settings/Pair/Left", "7").InTime();
        await served.StopServingAsync();
        var (connection, log) = ($"{served.Address};RequestTimeout=1s", new RecordingLoggers());

        var error = await Should.ThrowAsync<QuorumException>(Replica.StartAsync(connection, builder => Add(builder)));
        await using var app = await Replica.StartAsync(connection, builder => Add(builder, optional: true), log);

        error.Message.ShouldMatch("Cannot read the settings under 'settings/': cannot connect: .* optional: true");
        (error.Cause, app.Configuration["Pair:Left"]).ShouldBe((FailureCause.CannotConnect, "-1"));
        log.Warnings.ShouldContain(line => line.Contains("cannot be read"));
        await served.ServeAsync();
        await Eventually.ShouldBeAsync(() => app.Configuration["Pair:Left"] == "7", "the settings appear");
    }

    [Fact]
    public async Task A_JSON_value_binds_and_a_hidden_key_is_named()
    {
        await using var served = await ServedNode.StartAsync();
        (string Key, string Value)[] keys =
        [
            ("Pair/Right", "3"), ("Pair", "\uFEFF { \"left\": 1, /* old */ \"Right\": 2, }"), ("List", "[4, 5]"), ("Address", "[::1]:80"),
            ("title", "old"), ("Title", "new"), ("Broken", "{\"secret\": "), ("Half", "[\"\\ud800\"]"),
            ("VeryWideDocument", $"{{\"{new string('k', 100_000)}\": [{string.Join(',', Enumerable.Range(0, 1000))}]}}"),
        ];
        foreach (var (key, value) in keys) await served.Store.PutAsync($"settings/{key}", value);
        var log = new RecordingLoggers();

        await using var app = await Replica.StartAsync(served.Connection, builder => Add(builder), log);

        app.Get<IOptions<Pair>>().Value.ShouldBeEquivalentTo(new Pair { Left = 1, Right = 3 });
        app.Configuration.GetSection("List").Get<int[]>().ShouldBe([4, 5]);
        (app.Configuration["List"], app.Configuration["Address"], app.Configuration["title"]).ShouldBe(("[4, 5]", "[::1]:80", "old"));
        string.Join('\n', log.Warnings)
            .ShouldMatch("^.*Broken.*not a JSON object.*\n.*Half.*not a JSON object.*\n.*hides.*\n.*too many values.*$");
    }

    [Fact]
    public async Task A_document_with_a_typing_error_keeps_its_values()
    {
        await using var served = await ServedNode.StartAsync();
        await served.Store.PutAsync("settings/Pair", "{\"Left\": 7}");
        var log = new RecordingLoggers();
        await using var app = await Replica.StartAsync(served.Connection, builder => Add(builder), log);

        await served.Store.PutAsync("settings/Pair", "{Left: 8}");

        await Eventually.ShouldBeAsync(() => log.Has("'settings/Pair'"), "the log warns");
        app.Configuration["Pair:Left"].ShouldBe("7");
    }

    [Theory]
    [InlineData("20%")]
    [InlineData("200")]
    public async Task Options_can_outlast_a_bad_value(string bad)
    {
        await using var served = await ServedNode.StartAsync();
        await served.Store.PutAsync("settings/Pair/Left", "7");
        var log = new RecordingLoggers();
        await using var app = await Replica.StartAsync(served.Connection, AddKept, log);

        await served.Store.PutAsync("settings/Pair/Left", bad);
        await WaitForAsync(HealthStatus.Degraded);
        app.Get<IOptionsMonitor<Pair>>().CurrentValue.Left.ShouldBe(7);
        log.Has("Pair keeps its last valid values").ShouldBeTrue();

        await served.Store.PutAsync("settings/Pair/Left", "8");
        await WaitForAsync(HealthStatus.Healthy);
        app.Get<IOptionsMonitor<Pair>>().CurrentValue.Left.ShouldBe(8);

        Task WaitForAsync(HealthStatus status) => Eventually.ShouldBeAsync(
            async () => (await app.Get<HealthCheckService>().CheckHealthAsync()).Status == status, $"the host is {status}");

        static void AddKept(WebApplicationBuilder builder)
        {
            Add(builder);
            builder.Services.AddOptions<Pair>().Validate(pair => pair.Left < 100).KeepLastValid();
            builder.Services.AddHealthChecks().AddActorQuorum();
        }
    }

    private static void Add(WebApplicationBuilder builder, bool optional = false)
    {
        builder.Configuration.AddInMemoryCollection([new("Pair:Left", "-1")]);
        builder.AddQuorumConfiguration("settings", optional);
        builder.Services.Configure<Pair>(builder.Configuration.GetSection("Pair"));
    }

    internal sealed class Pair
    {
        public int Left { get; set; }

        public int Right { get; set; }
    }

    private sealed class SilentWatches(QuorumNode node) : GatewayDecorator(new NodeGateway(node))
    {
        public override IAsyncEnumerable<StoreChanges> WatchAsync(StoreWatchRequest watch, CancellationToken cancellationToken) =>
            base.WatchAsync(watch with { Keys = StoreRange.StartingWith("nothing/").Interval }, cancellationToken);
    }
}
