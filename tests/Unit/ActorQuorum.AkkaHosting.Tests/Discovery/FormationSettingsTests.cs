using Akka.Actor;
using Akka.Configuration;

namespace ActorQuorum.AkkaHosting.Tests.Discovery;

public sealed class FormationSettingsTests
{
    [Theory]
    [InlineData("akka.cluster.seed-nodes = [\"akka.tcp://shop@127.0.0.1:PORT\"]", "remove ClusterOptions.SeedNodes or akka.cluster.seed")]
    [InlineData("akka.actor.provider = local", "call WithClustering()")]
    [InlineData("akka.cluster.quorum-formation.time-to-live = 1s", "time-to-live in akka.cluster.quorum-formation is '1s'")]
    [InlineData("akka.cluster.quorum-formation.time-to-live = soon", "is 'soon': set it to a duration between 2 seconds and 1 day")]
    public async Task An_invalid_setting_stops_the_start(string setting, string advice)
    {
        await using var quorum = await InMemoryCluster.StartAsync(1);
        var settings = setting.Replace("PORT", $"{FreePort.Tcp()}", StringComparison.Ordinal);

        Should.Throw<ConfigurationException>(() => new FormingSystem(quorum["n1"], settings)).Message.ShouldContain(advice);
    }

    [Fact]
    public async Task Akkas_time_limit_for_joining_applies()
    {
        await using var quorum = await InMemoryCluster.StartAsync(1);
        await using var cutOff = new FormingSystem(quorum["n1"], "akka.cluster.shutdown-after-unsuccessful-join-seed-nodes = 100ms");

        await cutOff.System.WhenTerminated.InTime();

        CoordinatedShutdown.Get(cutOff.System).ShutdownReason.ShouldBe(CoordinatedShutdown.ClusterJoinUnsuccessfulReason.Instance);
    }
}
