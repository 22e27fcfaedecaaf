using ActorQuorum.Core.Raft;
using ActorQuorum.Core.Raft.Turns;
using ActorQuorum.Tests.Searches;

namespace ActorQuorum.Searches.Consensus;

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
        if (isWelcome && hasRoom) Assert.Equal(new(term.LastRequest, index, 1), effects.Accepted.Single());
        else Assert.True(effects.Accepted.Count == 0 && effects.Refused.Contains(new(term.LastRequest, IsOverloaded: isWelcome)));
    }

    public void CheckFlow(Effects effects)
    {
        foreach (var append in effects.Messages.OfType<AppendEntries>().Where(append => !append.Entries.IsEmpty))
        {
            var progress = Core.Followers.Single(progress => progress.Id == append.To);
            Assert.True(append.Entries.SequenceEqual(term.Entries.GetRange((int)append.PreviousIndex, append.Entries.Length)));
            Assert.True(append.Entries.Length == 1 || append.Entries.Sum(entry => entry.SizeBytes) <= term.Options.AppendSizeBytes);
            Assert.True(append.PreviousIndex >= snapshots.UnusableIndex && progress.InFlightCount <= term.Options.AppendWindow);
            var arrived = Math.Max(term.Followers[append.To].Acknowledged, Core.Log.BaseIndex);
            Assert.True(progress.IsProbing || term.GetSize(arrived, append.PreviousIndex) < term.Options.AppendWindowBytes);
        }

        foreach (var beat in effects.Messages.OfType<Heartbeat>())
        {
            var follower = term.Followers[beat.To];
            Assert.True(beat.CommitIndex <= follower.Acknowledged && beat.KnownIncarnation >= follower.ToldIncarnation);
            Assert.True(beat.CommitTerm == 1 || beat.CommitIndex < Math.Max(1, Core.Log.BaseIndex));
        }

        foreach (var entry in effects.Apply)
        {
            Assert.True(term.GetSize(Core.AppliedIndex, PassedIndex) < term.Options.LogMemoryBytes);
            Assert.Same(term.Entries[(int)PassedIndex++], entry);
            Assert.True(entry.Index <= Core.CommitIndex && entry.Index - Core.AppliedIndex <= term.Options.ApplyWindow);
        }

        var isIdle = PassedIndex == term.Last && Core.Followers.All(progress => progress.MatchIndex == term.Last);
        var loaded = term.GetSize(Core.Log.FirstLoadedIndex - 1, Core.Log.DurableIndex);
        Assert.True(loaded <= term.Options.LogMemoryBytes && (!isIdle || loaded <= term.Options.SettledLogMemoryBytes));
    }
}
