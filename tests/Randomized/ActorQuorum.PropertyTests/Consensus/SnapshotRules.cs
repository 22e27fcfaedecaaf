using ActorQuorum.Core.Raft;
using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Tests.Models;
using static ActorQuorum.PropertyTests.Consensus.LoneCore;

namespace ActorQuorum.PropertyTests.Consensus;

/// <summary>Which entries a leader retains after a snapshot, and when it sends one.</summary>
internal sealed class SnapshotRules(LeaderTerm term, Random random, Func<RaftInput, Effects> turn, Action<int> pass)
{
    private long _snapshotIndex;

    public long UnusableIndex { get; private set; }

    private RaftCore Core => term.Core;

    public void Compact()
    {
        var index = Core.AppliedIndex;
        if (index > 0 && random.OneIn(8))
        {
            var unusable = random.NextInt64(index) + 1;
            UnusableIndex = Math.Max(UnusableIndex, unusable);
            turn(new EntryUnusable(unusable));
            pass(50);
            if (!term.IsLeader) return;
            Check.AtLeast(Core.Log.BaseIndex, Math.Min(UnusableIndex, _snapshotIndex));
        }

        var needed = Core.Followers
            .Where(p => p.IsSnapshotting
                || (p.IsCatchingUp && (term.Now - term.Followers[p.Id].HeardAt < ElectionTime || p.InFlightCount > 0)))
            .Select(progress => Math.Max(progress.SnapshotIndex, progress.MatchIndex)).Append(index).Min();
        var expected = Math.Max(Core.Log.BaseIndex, UnusableIndex);
        while (Exceeds(term.Options.HeldEntries, term.Options.HeldSizeBytes)) expected++;
        while (expected < needed && Exceeds(term.Options.TrailingEntries, term.Options.TrailingSizeBytes)) expected++;
        _snapshotIndex = index;
        turn(new SnapshotTaken(index));
        Check.Equal(expected, Core.Log.BaseIndex, term);
        Check.Equal(term.GetSize(expected, term.Last), Core.Log.SizeBytes, term);

        bool Exceeds(long count, long size) => index - expected > count || term.GetSize(expected, index) > size;
    }

    public void EndSnapshot(FakeFollower follower, bool canFail)
    {
        var index = follower.IncomingSnapshot!.Value;
        var progress = Core.Followers.FirstOrDefault(progress => progress.Id == follower.Id && progress.IsSnapshotting);
        follower.IncomingSnapshot = null;
        if (canFail && random.OneIn(4))
        {
            if (progress is not null) follower.SnapshotFailedAt = term.Now;
            turn(new SnapshotFailed(follower.Id));
            return;
        }

        turn(new SnapshotSent(follower.Id, SnapshotMetadata.None with { Index = index, Term = 1 }));
        if (canFail && random.OneIn(4)) return;
        var isBehind = follower.ToldIncarnation == follower.Incarnation && follower.Stored <= index && index < term.Last;
        turn(new Received(follower.Store(index, term.Now)));
        if (progress is not null && isBehind) Check.That(
            progress.IsCatchingUp, "the entries after an installed snapshot are retained", term);
    }

    public void CheckRequests(Effects effects)
    {
        foreach (var follower in effects.SnapshotRequests.Select(id => term.Followers[id]))
        {
            Check.That(follower.Acknowledged < Core.Log.BaseIndex, term);
            Check.That(follower.ToldIncarnation > 0, term);
            Check.That(term.Now - follower.HeardAt < ElectionTime, term);
            Check.That(!(term.Now - follower.SnapshotFailedAt < ElectionTime), "a failed snapshot is not repeated at once", term);
            follower.IncomingSnapshot = _snapshotIndex;
        }
    }
}
