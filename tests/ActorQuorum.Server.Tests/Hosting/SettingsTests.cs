using System.Collections.Concurrent;
using ActorQuorum.Server.Tests.Clients;
using ActorQuorum.Stores;
using ActorQuorum.Tests.ActorSystems;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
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
        await Eventually.ShouldBeAsync(() => log.Has("has not accepted revision"), "the bad value is logged");
        for (var i = 1; i <= 30; i++)
            await store.CommitAsync(new StoreTransaction().Put("settings/Pair/Left", $"{i}").Put("settings/pair:right", $"\uFEFF{i}"));

        await Eventually.ShouldBeAsync(() => seen.LastOrDefault()?.Left == 30, "the last change has arrived");
        seen.ShouldAllBe(pair => pair.Left == pair.Right);
        await store.DeleteAsync(StoreRange.StartingWith("settings/")).InTime();
        await Eventually.ShouldBeAsync(() => seen.Last().Left == -1, "the earlier source counts again");
        await app.StopAsync().InTime();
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
}
