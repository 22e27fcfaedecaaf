using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.Replicas;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.Tests.Cluster;

namespace ActorQuorum.Tests.Values;

/// <summary>While the cluster refuses puts, a member reports the cause.</summary>
public sealed class SpaceProblemTests
{
    [Theory]
    [InlineData("storage.quota")]
    [InlineData("storage.disk-quota")]
    public void A_member_reports_the_quota_that_it_has_reached(string setting)
    {
        var cluster = new SimulatedCluster(3, seed: 1, node => node.Name != "n3" ? node : node with
        {
            Log = setting == "storage.quota" ? node.Log with { QuotaBytes = 20_000 } : node.Log with { DiskQuotaBytes = 20_000 },
        });
        var leader = cluster.RunUntilLeader();
        var key = new string('k', 30_000);

        cluster.Put(leader, key, "");

        cluster.RunUntil(() => Find(cluster["n3"]) is not null, "the member reports it");
        Find(cluster["n3"])!.Description.ShouldBe($"The cluster rejects puts, because the store on n3 has reached {setting}.");
        cluster.Nodes.Count(node => Find(node) is not null).ShouldBe(1);
    }

    [Theory]
    [InlineData(900_000, null)]
    [InlineData(550_000, QuorumError.NoSpace)]
    public void A_long_key_can_be_deleted_while_half_of_the_reserve_stays_free(int freeBytes, QuorumError? expected)
    {
        var cluster = new SimulatedCluster(1, seed: 1, node => node with { Log = node.Log with { ReserveBytes = 1_000_000 } });
        var leader = cluster.RunUntilLeader();
        var key = new string('k', 100_000);
        cluster.RunToCompletion(cluster.Put(leader, key, "")).ShouldBeNull();
        cluster.FillDisk(leader, freeBytes);
        cluster.RunUntil(() => Find(leader) is not null, "the cluster refuses puts");

        cluster.RunToCompletion(cluster.Delete(leader, key)).ShouldBe(expected);
    }

    [Fact]
    public void The_leader_reports_the_alarm_of_a_client_until_it_is_cleared()
    {
        var cluster = new SimulatedCluster(1, seed: 1, node => node);
        var leader = cluster.RunUntilLeader();

        Send(AlarmRequest.Types.AlarmAction.Activate);
        cluster.RunUntil(() => Find(leader) is not null, "the leader reports it");
        Find(leader)!.Description.ShouldContain("a client has activated");

        Send(AlarmRequest.Types.AlarmAction.Deactivate);
        cluster.RunUntil(() => Find(leader) is null, "the problem ends");

        void Send(AlarmRequest.Types.AlarmAction action)
        {
            var command = Command.Encode(CommandKind.Alarm, new AlarmRequest { Action = action, Alarm = AlarmType.Nospace });
            cluster.Send(leader, RequestKind.Command, Consistency.Linearizable, command);
        }
    }

    private static NodeProblem? Find(SimulatedNode node) => node.Actors!.Replica.Problems.Find(ProblemKind.NoSpace);
}
