using ActorQuorum.TestKit.Cluster;
using ActorQuorum.TestKit.Events;
using Akka.TestKit.Xunit2;
using Xunit;

namespace PartitionTests;

public class MessageTests : TestKit
{
    [Fact]
    public void Followers_without_heartbeats_vote_for_another_leader()
    {
        var cluster = SimulatedCluster.Load("cluster.conf", seed: 42);
        var leader = cluster.RunUntilLeader();
        cluster.RunUntilConverged();
        cluster.Subscribe<RequestVoteReply>(TestActor, reply => reply.IsGranted && !reply.IsPreVote);
        cluster.Drop<Heartbeat>(heartbeat => heartbeat.From == leader.Name);
        cluster.LogTo(Sys);

        EventFilter.Info(contains: "Candidate → Leader").ExpectOne(() => cluster.RunFor(TimeSpan.FromSeconds(5)));

        ExpectMsg<RequestVoteReply>(vote => vote.To != leader.Name);
    }
}
