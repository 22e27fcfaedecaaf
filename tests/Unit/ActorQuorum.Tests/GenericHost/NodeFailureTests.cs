using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace ActorQuorum.Tests.GenericHost;

/// <summary>Runs alone, because the exit code belongs to the whole process, and the Akka hosts of other tests set it too.</summary>
[Collection(nameof(NodeFailureTests))]
[CollectionDefinition(nameof(NodeFailureTests), DisableParallelization = true)]
public sealed class NodeFailureTests
{
    [Fact]
    public async Task A_failed_node_stops_the_host_if_configured()
    {
        foreach (var stopsHost in new[] { true, false })
        {
            Environment.ExitCode = 0;
            var builder = Host.CreateEmptyApplicationBuilder(null);
            builder.Configuration.AddInMemoryCollection(GenericHostTests.Settings("memory", Loopback.FreeAddress()));
            builder.Services.AddActorQuorum(builder.Configuration, quorum =>
            {
                if (stopsHost) quorum.StopHostWhenNodeFails();
            });
            using var host = builder.Build();
            await host.StartAsync().InTime();
            var node = host.Services.GetRequiredService<QuorumNode>();

            // A version from the future breaks an invariant of the next put.
            await node.Store.PutAsync("k", "v").InTime();
            node.Replica.Store.Index.Put("k"u8, default, revision: 1000);
            (await Should.ThrowAsync<QuorumException>(() => node.Store.PutAsync("k", "v").InTime()))
                .Error.ShouldBe(QuorumError.OutcomeUnknown);

            await Should.ThrowAsync<Core.InvariantViolationException>(() => node.Completion.InTime());
            var lifetime = host.Services.GetRequiredService<IHostApplicationLifetime>();
            if (stopsHost) await Eventually.ShouldBeAsync(() => lifetime.ApplicationStopping.IsCancellationRequested, "the host stops");
            else lifetime.ApplicationStopping.IsCancellationRequested.ShouldBeFalse();
            await host.StopAsync().InTime();
            Environment.ExitCode.ShouldBe(1);
        }

        Environment.ExitCode = 0;
    }
}
