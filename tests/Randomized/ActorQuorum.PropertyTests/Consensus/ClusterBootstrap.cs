using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Core.Raft.Members;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Core.Tests.Harness;
using ActorQuorum.Tests.Models;

namespace ActorQuorum.PropertyTests.Consensus;

/// <summary>
/// Data directories are lost, restored or copied during a bootstrap. The initial members must form exactly one cluster, and a candidate
/// must win only with a valid quorum.
/// </summary>
internal static class ClusterBootstrap
{
    [PropertyTest("bootstrap", seeds: 4)]
    public static void Initial_members_form_one_cluster_and_elect_only_with_a_quorum(ulong seed)
    {
        var random = new Random((int)seed);
        for (var run = 0; run < 600; run++) CountVotes(random);
        for (var run = 0; run < 100; run++) Found(random);
    }

    private static void Found(Random random)
    {
        var size = random.Pick(3, 3, 4);
        var restored = new SnapshotMetadata(5, 1, Membership.Unbound([new(9)]), []);
        var empty = random.OneIn(3)
            ? new(HardState.Initial with { Term = 1 }, []) { Snapshot = restored, Base = new(random.Pick(0, 5), 1, IsReset: false) }
            : DurableState.Empty;
        var cluster = CoreCluster.From(size, _ => empty);
        var (unlucky, isNewsSlow) = (random.Next(size) + 1, random.OneIn(2));
        List<Introduction> delayed = [];
        Check.Equal(cluster.Members.Skip(1), cluster[1].Core.UnknownFounders);
        for (var step = random.Next(400); step > 0; step--)
        {
            var node = random.Pick(cluster.Nodes);
            if (random.OneIn(cluster[unlucky].State.Proven ? 10 : 80))
                cluster.Replace(cluster[unlucky], empty, cluster[unlucky].Options.Incarnation + 1);
            else if (random.OneIn(30)) node.Restart();
            else if (random.OneIn(30)) node.Receive(node.Peer(9).Introduces((FoundingPhase)random.Next(3), new Voter(new(9), 1)));
            else if (random.OneIn(4) || cluster.Network.Count == 0) cluster.Advance(CoreCluster.Heartbeat, node);
            else if (random.OneIn(4)) node.Sync();
            else cluster.DeliverOne(random.Pick(cluster.Network.TakeLast(random.Pick(6, 6, 100)).ToList()));

            // The message that a member has bootstrapped the cluster can arrive after all other messages.
            var slow = cluster.Sent<Introduction>(message => isNewsSlow && message.Phase == FoundingPhase.Proven).ToList();
            delayed.AddRange(slow);
            cluster.Drop(message => message is not Introduction || slow.Contains(message));
            if (delayed.Count > 0 && random.OneIn(60)) cluster.DeliverOne(random.Pick(delayed));
            var proven = cluster.Nodes.Where(each => each.State.Proven).ToList();
            if (proven.DistinctBy(each => each.Core.ProvenFounding).Count() > 1)
                Assert.Fail($"the founders have founded two clusters:\n{string.Join('\n', cluster.Nodes)}");
            Check.That(proven.TrueForAll(each => each.Core.IsAsFounded && each.Core.UnknownFounders.IsEmpty), proven);
        }

        cluster.Drop();
        cluster.RunUntil(() => cluster.Nodes.All(node => node.Core.CanVote && node.CommitIndex > empty.Snapshot.Index));
        foreach (var node in cluster.Nodes)
        {
            Check.Equal(cluster[1].Core.ProvenFounding, node.Core.ProvenFounding);
            Check.Equal(cluster.Members, node.Core.Membership.Voters.Select(voter => voter.Id));
            Check.Equal(cluster[1].State.Founding.Contains(new(node.Id, node.Options.Incarnation)), node.Core.IsAsFounded);
        }
    }

    /// <summary>A candidate needs a majority of originals, or all votes.</summary>
    private static void CountVotes(Random random)
    {
        int[] incoming = [.. Enumerable.Range(1, random.Next(2, 6))];
        int[] outgoing = random.OneIn(3) ? [.. Enumerable.Range(random.Next(1, 4), 3)] : [];
        var members = Core.Tests.Harness.Changes.Joint(outgoing, incoming);
        var node = new LoneCore(
            LoneCore.CreateOptions(random, 3) with { IsCopy = random.OneIn(3) },
            CoreCluster.Founded(3, 1) with { Entries = [new(1, 1, EntryKind.Configuration, members.Encode())] });
        node.AwaitPreVote();
        Dictionary<int, RequestVoteReply> votes = [];
        while (node.Core.Role is (Role.PreCandidate or Role.Candidate) and var role)
        {
            node.Sync();
            votes[1] = node.CreateVote(members.Voters[0]) with { IsCopy = node.Core.IsCopy };
            var voter = random.Pick(members.Members[1..]);
            var vote = node.CreateVote(new(voter.Id, voter.Incarnation)) with { IsGranted = !random.OneIn(4), IsCopy = random.OneIn(3) };
            var sent = random.Pick<RequestVoteReply>(
                vote, vote, vote with { Incarnation = vote.Incarnation + 1 }, vote with { RequestTerm = vote.Term - 1 },
                vote with { IsPreVote = !vote.IsPreVote });
            if (sent == vote) votes[(int)voter.Id.Value] = vote;
            node.Turn(new Received(sent));
            var wins = OriginalsElect() || votes.Values.Count(v => v.IsGranted) == members.Members.Length;
            var loses = Most(incoming, v => !v.IsGranted) || Most(outgoing, v => !v.IsGranted);
            var next = role == Role.Candidate ? Role.Leader : Role.Candidate;
            Check.Equal(wins ? next : loses ? Role.Follower : role, node.Core.Role);
            if (wins) votes.Clear();
        }

        bool OriginalsElect() =>
            new[] { incoming, outgoing }.All(side => side.Length == 0 || Most(side, vote => vote.IsGranted && !vote.IsCopy));

        bool Most(int[] side, Func<RequestVoteReply, bool> holds) =>
            side.Count(number => votes.TryGetValue(number, out var vote) && holds(vote)) > side.Length / 2;
    }
}
