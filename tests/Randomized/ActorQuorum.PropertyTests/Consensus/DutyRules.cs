using ActorQuorum.Core.Raft;
using ActorQuorum.Core.Raft.Messages;
using static ActorQuorum.PropertyTests.Consensus.LoneCore;

namespace ActorQuorum.PropertyTests.Consensus;

/// <summary>A leader leaves nothing for a later turn that its limits allow now, and sends nothing that cannot help.</summary>
internal sealed class DutyRules(LeaderTerm term, SnapshotRules snapshots, FlowRules flow)
{
    private RaftCore Core => term.Core;

    public void CheckTurn(Effects effects)
    {
        foreach (var progress in Core.Followers) CheckFollower(progress, effects);
        var canApply = flow.PassedIndex < Math.Min(Core.CommitIndex, Core.Log.DurableIndex)
            && flow.PassedIndex - Core.AppliedIndex < term.Options.ApplyWindow
            && term.GetSize(Core.AppliedIndex, flow.PassedIndex) < term.Options.LogMemoryBytes;
        Check.That(!canApply || !effects.Apply.IsEmpty || term.DiskReads.Any(read => read.Reader.IsNone), term);
        Check.That(Core.NextDeadline > term.Node.Time, term);
        Check.AtMost(Core.NextDeadline, term.Node.Time + term.Options.Heartbeat);
    }

    private void CheckFollower(Progress progress, Effects effects)
    {
        var follower = term.Followers[progress.Id];
        var append = effects.Messages.OfType<AppendEntries>().LastOrDefault(append => append.To == follower.Id);
        Check.Equal(follower.Acknowledged, progress.MatchIndex);
        Check.Equal(follower.Round, progress.ConfirmedRound);
        if (progress.IsProbing)
        {
            var canUseEntries = term.Now - follower.HeardAt < ElectionTime && follower.Acknowledged >= progress.SnapshotIndex;
            Check.That(progress.InFlightCount == 0 && (canUseEntries || append is not { Entries.IsEmpty: false }), term);
            return;
        }

        var sent = progress.NextIndex - 1;
        Check.AtMost(progress.InFlightCount, sent - follower.Acknowledged);
        if (sent == term.Last || sent < Math.Max(snapshots.UnusableIndex, Core.Log.FirstLoadedIndex - 1)) return;
        var isFull = progress.InFlightCount == term.Options.AppendWindow
            || term.GetSize(follower.Acknowledged, sent) >= term.Options.AppendWindowBytes;
        Check.That(isFull, "entries wait only for room in the window", term);
    }
}
