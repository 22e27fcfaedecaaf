using System.Threading.Channels;
using ActorQuorum.Server.Tests.Clients;
using ActorQuorum.Stores;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using Run = ActorQuorum.Server.Tests.Hosting.ClientHostTests.Run;
using Worker = ActorQuorum.Server.Tests.Hosting.ClientHostTests.Worker;

namespace ActorQuorum.Server.Tests.Hosting;

/// <summary>A leader service runs once, although some replicas embed a node and others have a client.</summary>
public sealed class LeaderServiceNameTests
{
    private static readonly string s_derivedName = $"leaders/ActorQuorum.Server.Tests/{typeof(Worker)}";

    [Fact]
    public async Task A_client_does_not_start_a_service_without_a_name()
    {
        await using var served = await ServedNode.StartAsync();

        var error = await Should.ThrowAsync<InvalidOperationException>(
            Replica.StartAsync(served.Connection, builder => Add(builder, name: null, Channel.CreateUnbounded<Run>())));

        error.Message.ShouldContain($"AddLeaderHostedService<Worker>(\"{s_derivedName}\")");
    }

    [Fact]
    public async Task A_named_service_moves_from_a_node_to_a_client_and_never_runs_on_both()
    {
        await using var served = await ServedNode.StartAsync();
        var runs = Channel.CreateUnbounded<Run>();
        await using var embedded = await Replica.StartAsync(null, builder => Add(builder, "job", runs).AddSingleton(served.Node));
        var first = await runs.Reader.ReadAsync().AsTask().InTime();
        await using var client = await Replica.StartAsync(served.Connection, builder => Add(builder, "job", runs));
        await Eventually.ShouldBeAsync(async () => (await served.Store.RangeAsync(StoreRange.All)).Count == 2, "the client waits");
        runs.Reader.Count.ShouldBe(0);

        await embedded.StopAsync().InTime();

        (await runs.Reader.ReadAsync().AsTask().InTime()).Token.ShouldBeGreaterThan(first.Token);
        await client.StopAsync().InTime();
    }

    [Fact]
    public async Task A_node_without_the_name_gives_way_while_a_client_runs_the_service_under_its_derived_name()
    {
        await using var served = await ServedNode.StartAsync();
        var (onNode, onClient, log) = (Channel.CreateUnbounded<Run>(), Channel.CreateUnbounded<Run>(), new RecordingLoggers());
        await using var embedded = await Replica.StartAsync(null, builder => Add(builder, null, onNode).AddSingleton(served.Node), log);
        var first = await onNode.Reader.ReadAsync().AsTask().InTime();

        // Other keys under the name are no reason to stop.
        await served.Store.PutAsync($"{s_derivedName}/progress", "1").InTime();
        await using var client = await Replica.StartAsync(served.Connection, builder => Add(builder, s_derivedName, onClient));
        await onClient.Reader.ReadAsync().AsTask().InTime();

        await Eventually.ShouldBeAsync(() => first.Stopping.IsCancellationRequested, "the node stops its instance");
        await Eventually.ShouldBeAsync(() => log.Has($"Pass the name {s_derivedName}"), "the node says what to do");
        onNode.Reader.Count.ShouldBe(0);
        await client.StopAsync().InTime();
        (await onNode.Reader.ReadAsync().AsTask().InTime()).Stopping.IsCancellationRequested.ShouldBeFalse();
        await embedded.StopAsync().InTime();
    }

    private static IServiceCollection Add(WebApplicationBuilder builder, string? name, Channel<Run> runs) =>
        builder.Services.AddSingleton(runs.Writer).AddLeaderHostedService<Worker>(name, new() { TimeToLive = TimeSpan.FromHours(1) });
}
