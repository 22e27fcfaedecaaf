using ActorQuorum.Core.Raft;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Tests.Models;

namespace ActorQuorum.PropertyTests.Consensus;

/// <summary>The limits on a leader's proposals, messages and memory.</summary>
internal sealed class FlowRules(LeaderTerm term, SnapshotRules snapshots, Random random, Func<RaftInput, Effects> turn)
{
    /// <summary>The last entry that the state machine has received.</summary>
    public long PassedIndex { get; private set; }

    private RaftCore Core => term.Core;

    public void Propose()
    {
        var proposal = new Propose(++term.LastRequest, new byte[random.Pick(0, 32, 32, 96, 1100)])
        {
            OnlyInTerm = random.Pick(0, 0, 1, 1, 2), IsExemptFromLimit = random.OneIn(3),
        };
        var isWelcome = Core.AcceptsProposals && proposal.OnlyInTerm != 2;
        var hasRoom = proposal.IsExemptFromLimit || term.GetSize(Core.CommitIndex, term.Last) <= term.Options.UncommittedSizeBytes;
        var index = term.Last + 1;
        var effects = turn(proposal);
        if (isWelcome && hasRoom) Check.Equal(new(term.LastRequest, index, 1), effects.Accepted.Single(), term);
        else Check.That(effects.Accepted.Count == 0 && effects.Refused.Contains(new(term.LastRequest, IsOverloaded: isWelcome)), term);
    }

    public void CheckFlow(Effects effects)
    {
        foreach (var append in effects.Messages.OfType<AppendEntries>().Where(append => !append.Entries.IsEmpty))
        {
            var progress = Core.Followers.Single(progress => progress.Id == append.To);
            Check.SameItems(term.Entries.GetRange((int)append.PreviousIndex, append.Entries.Length), append.Entries);
            Check.That(append.Entries.Length == 1 || append.Entries.Sum(entry => entry.SizeBytes) <= term.Options.AppendSizeBytes, term);
            Check.AtLeast(append.PreviousIndex, snapshots.UnusableIndex);
            Check.AtMost(progress.InFlightCount, term.Options.AppendWindow);
            var arrived = Math.Max(term.Followers[append.To].Acknowledged, Core.Log.BaseIndex);
            Check.That(progress.IsProbing || term.GetSize(arrived, append.PreviousIndex) < term.Options.AppendWindowBytes, term);
        }

        foreach (var beat in effects.Messages.OfType<Heartbeat>())
        {
            var follower = term.Followers[beat.To];
            Check.AtMost(beat.CommitIndex, follower.Acknowledged);
            Check.AtLeast(beat.KnownIncarnation, follower.ToldIncarnation);
            Check.That(beat.CommitTerm == 1 || beat.CommitIndex < Math.Max(1, Core.Log.BaseIndex), term);
        }

        foreach (var entry in effects.Apply)
        {
            Check.That(term.GetSize(Core.AppliedIndex, PassedIndex) < term.Options.LogMemoryBytes, term);
            Assert.Same(term.Entries[(int)PassedIndex++], entry);
            Check.AtMost(entry.Index, Core.CommitIndex);
            Check.AtMost(entry.Index - Core.AppliedIndex, term.Options.ApplyWindow);
        }

        var isIdle = PassedIndex == term.Last && Core.Followers.All(progress => progress.MatchIndex == term.Last);
        var loaded = term.GetSize(Core.Log.FirstLoadedIndex - 1, Core.Log.DurableIndex);
        Check.AtMost(loaded, term.Options.LogMemoryBytes);
        Check.That((!isIdle || loaded <= term.Options.SettledLogMemoryBytes), term);
    }
}
