using System.Collections.Immutable;
using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Core.Raft.Members;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Core.Tests.Harness;
using ActorQuorum.Tests.Models;
using static ActorQuorum.Core.Tests.Harness.Changes;

namespace ActorQuorum.PropertyTests.Consensus;

/// <summary>
/// A member may vote only once the bootstrap or a committed configuration has confirmed its data directory, and must introduce itself until
/// then (docs/internals/protocols.md, "Identity").
/// </summary>
internal static class VotingRights
{
    private static readonly Voter s_self = new(new(1), CoreCluster.GetIncarnation(1));

    [PropertyTest("voting-rights", seeds: 2)]
    public static void A_member_votes_only_once_its_identity_is_confirmed(ulong seed)
    {
        var random = new Random((int)seed);
        for (var run = 0; run < 500; run++)
        {
            Gather(random);
            AwaitBinding(random);
            MeetOthers(random);
        }
    }

    private static void Gather(Random random)
    {
        var size = random.Next(1, 4);
        var options = LoneCore.CreateOptions(random, size) with { IsJoining = random.OneIn(8) };
        var node = new LoneCore(options, new(HardState.Initial with { Term = 1 }, random.OneIn(8) ? Logs.Of(1) : []));
        var isOver = options.IsJoining || node.Core.Log.LastIndex > 0;
        var isReplaced = false;
        Dictionary<MemberId, Introduction> heard = [];
        ImmutableArray<Voter> prepared = [];
        ImmutableArray<Voter> founded = size == 1 && !isOver ? [s_self] : [];
        for (var step = 0; step < 20 && founded.IsEmpty; step++)
        {
            Check.Equal((false, false, isReplaced), (node.Core.CanVote, node.Core.IsAsFounded, node.Core.IsReplaced));
            Check.SameItems(isOver ? [] : options.Members.Skip(1).Except(heard.Keys), node.Core.UnknownFounders);
            var told = CheckIntroductions(node, options.Members.Skip(1));
            Check.That(told.TrueForAll(each => each.View.SequenceEqual(prepared)), (told, prepared));
            var sender = CoreCluster.Id(random.Pick(2, 2, 3, 3, 9));
            if (random.OneIn(25))
            {
                node.Turn(new Received(new Heartbeat(0, sender, s_self.Id, node.Core.Term + 1, 1, 0, 1)));
                isOver = true;
                continue;
            }

            // Incarnations of different members can be equal.
            var view = random.OneIn(2) ? prepared : [.. options.Members.Select(id => new Voter(id, random.Pick(999ul, 1000ul)))];
            var message = new Introduction(
                0, sender, s_self.Id, 1, random.Pick(999ul, 1000ul), (FoundingPhase)random.Pick(0, 1, 1, 1, 2), view);
            node.Turn(new Received(message));
            if (!isReplaced && options.Members.Contains(sender)) Hear(message);
        }

        Check.Equal(founded.IsEmpty ? 0 : HardState.ComputeFingerprint(founded), node.Core.ProvenFounding);
        if (founded.IsEmpty) return;
        Check.That(node.Core.UnknownFounders.IsEmpty, node.Core.UnknownFounders);
        Check.SameItems(founded, node.Core.Membership.Voters);
        node.CheckFullTimeout();

        void Hear(Introduction message)
        {
            if (message.Phase == FoundingPhase.Proven)
            {
                if (message.View.IsEmpty || prepared.Contains(new(message.From, message.Incarnation + 1))) return;
                if (message.View.Contains(s_self)) founded = message.View;
                else isOver = isReplaced = true;
                return;
            }

            if (isOver || heard.GetValueOrDefault(message.From)?.Incarnation > message.Incarnation) return;
            heard[message.From] = message;
            if (heard.Count < size - 1) return;
            prepared = [s_self, .. options.Members.Skip(1).Select(id => new Voter(id, heard[id].Incarnation))];
            if (heard.Values.All(each => each.Phase == FoundingPhase.Prepared && each.View.SequenceEqual(prepared))) founded = prepared;
        }
    }

    /// <summary>Each of the others and the leader get one introduction in a heartbeat interval.</summary>
    private static List<Introduction> CheckIntroductions(LoneCore node, IEnumerable<MemberId> others)
    {
        var sent = node.Pass(50).OfType<Introduction>().ToList();
        Check.SameItems(others.Union([node.Core.Leader]).Where(id => !id.IsNone), sent.Select(each => each.To));
        node.Turn(Tick.Instance).Messages.ShouldBeEmpty();
        return sent;
    }

    /// <summary>The vote comes with the last of three events: the binding is committed, it is durable, and a leader is known.</summary>
    private static void AwaitBinding(Random random)
    {
        var isOwn = !random.OneIn(4);
        var leader = new MemberId(2);
        var founders = new Membership(CoreCluster.View(3)).Bind(s_self.Id, 5);
        var bound = founders.Bind(s_self.Id, isOwn ? s_self.Incarnation : 6);
        var snapshot = new SnapshotMetadata(2, 1, bound, founders.Voters);
        var beat = new Received(new Heartbeat(0, leader, s_self.Id, 1, 1, CommitIndex: 2, Round: 1));
        var append = new AppendEntries(
            0, leader, s_self.Id, 1, 1, 0, 0, [CreateConfigEntry(1, 1, founders), CreateConfigEntry(2, 1, bound)], 0);
        var written = new Persisted(2, 0, 1);
        var events = random.Pick<RaftInput[]>(
            [beat], [new Received(append), beat, written], [new Received(append), written, beat],
            [new SnapshotArrived(leader, 1, snapshot), new SnapshotInstalled(snapshot)]);
        var state = new HardState(1, MemberId.None, Proven: false, CoreCluster.View(random.Pick(0, 3)));
        var node = new LoneCore(
            LoneCore.CreateOptions(random, 3), new(state, []) { Snapshot = events.Length == 1 ? snapshot : SnapshotMetadata.None });
        foreach (var input in events)
        {
            node.Pass(50 * random.Next(1, 4));
            if (events.Length == 1) node.Sync();
            Check.That(!node.Core.CanVote, node);
            node.Turn(input);
        }

        Check.Equal(isOwn ? (leader, HardState.ComputeFingerprint(founders.Voters)) : default, (node.Core.Vote, node.Core.ProvenFounding));
        if (isOwn) node.CheckFullTimeout();
    }

    /// <summary>A member that may already vote, and whose cluster may have changed since its bootstrap.</summary>
    private static void MeetOthers(Random random)
    {
        var founders = CoreCluster.View(random.Next(1, 4));
        var picked = new Membership(CoreCluster.View(4)).Select(member => member.Id == s_self.Id || random.OneIn(2) ? member : null);
        if (random.OneIn(4)) picked = picked.Bind(s_self.Id, 0);
        var hasLog = !random.OneIn(3);
        var node = new LoneCore(
            LoneCore.CreateOptions(random, random.Next(1, 4)),
            new(new(1, MemberId.None, true, founders), hasLog ? [CreateConfigEntry(1, 1, picked)] : []));
        var voters = hasLog ? picked.Voters : founders;
        var ids = voters.Select(voter => voter.Id).ToList();
        Check.Equal(HardState.ComputeFingerprint(founders), node.Core.ProvenFounding);
        Check.Equal(founders.Select(founder => founder.Id).SequenceEqual(ids), node.Core.IsAsFounded);
        CheckIntroductions(node, voters.Contains(s_self) ? [] : ids.Skip(1));

        var sender = CoreCluster.Id(random.Next(2, 6));
        var isKnown = founders.Concat(voters).Any(voter => voter.Id == sender);
        var phase = (FoundingPhase)random.Next(3);
        var effects = node.Turn(new Received(new Introduction(0, sender, s_self.Id, 1, 9999, phase, [])));
        Check.Equal(isKnown && phase != FoundingPhase.Proven, effects.Messages.Count > 0);
        effects.Persist.ShouldBeNull();
        var length = random.Next(3);
        var request = new RequestVote(0, sender, s_self.Id, 1, 1, length, Math.Min(length, 1), IsPreVote: true, IsTransfer: false);
        Check.Equal(founders.Length == 1 && !hasLog && length > 0, node.Core.IsFromOtherCluster(request));
    }
}
