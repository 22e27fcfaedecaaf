using ActorQuorum.Core.Raft;
using ActorQuorum.Core.Raft.Members;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Tests.Models;

namespace ActorQuorum.PropertyTests.Consensus;

/// <summary>A leader answers each read once, after a majority has confirmed its term.</summary>
internal sealed class ReadRules(LeaderTerm term, Random random, Func<RaftInput, Effects> turn)
{
    private readonly Dictionary<long, (long Round, long Committed, MemberId Witness)> _reads = [];

    public int OpenCount => _reads.Count;

    private RaftCore Core => term.Core;

    public void Read(FakeFollower sender)
    {
        var witness = new ReadWitness(sender.Id, sender.Incarnation, random.Next(3));
        var isValid = witness.Term == 1 && sender.Incarnation == sender.ToldIncarnation;
        _reads[++term.LastRequest] = (term.Round, Core.CommitIndex, isValid ? sender.Id : MemberId.None);
        var isConfirmed = isValid && Core.CommitIndex > 0 && term.Counts(sender) && term.HasMajority(term.Members, f => f == sender);
        turn(new Read(term.LastRequest) { CanWait = random.OneIn(2), Witness = witness });
        Check.That(
            !(isConfirmed && _reads.ContainsKey(term.LastRequest)), "a read needs no round if its witness completes a majority", term);
    }

    public void CheckReads(Effects effects, Membership before)
    {
        foreach (var refused in effects.Refused) Check.That(!(_reads.Remove(refused.RequestId) && term.IsLeader), term);
        foreach (var ready in effects.Reads)
        foreach (var id in ready.RequestIds)
        {
            Check.That(_reads.Remove(id, out var read), "a read is answered once", term);
            Check.InRange(ready.Index, Math.Max(1, read.Committed), Core.CommitIndex);
            if (before != term.Members) continue;
            Check.That(term.HasMajority(term.Members, f => term.Counts(f) && (f.Round > read.Round || f.Id == read.Witness)), term);
        }
    }
}
