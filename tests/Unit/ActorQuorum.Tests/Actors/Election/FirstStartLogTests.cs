using ActorQuorum.TestKit.Cluster;

namespace ActorQuorum.Tests.Actors.Election;

public sealed class FirstStartLogTests
{
    private readonly RecordingLogger _log = new();

    [Fact]
    public void A_first_start_with_members_that_come_a_few_seconds_apart_prints_no_remedy()
    {
        var cluster = StartWithoutThirdMember();

        cluster.RunFor(TimeSpan.FromSeconds(4));
        cluster.Heal();
        cluster.RunFor(TimeSpan.FromSeconds(30));

        _log.Infos.ShouldContain(line => line.Contains("n1 is waiting for n3"));
        _log.VisibleLines.Where(line => line.Contains("--join") || line.Contains("`aq ")).ShouldBeEmpty();
        _log.Warnings.ShouldBeEmpty();
    }

    [Fact]
    public void A_member_that_stays_away_causes_a_remedy()
    {
        StartWithoutThirdMember().RunFor(TimeSpan.FromSeconds(15));

        _log.Infos.ShouldContain(line => line.Contains("n1 is waiting for n3") && line.Contains("--join"));
    }

    private SimulatedCluster StartWithoutThirdMember()
    {
        var cluster = new SimulatedCluster(nodes: 3, seed: 1, logger: _log);
        cluster.Isolate(cluster["n3"]);
        return cluster;
    }
}
