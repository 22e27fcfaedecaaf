using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Core.Raft.Turns;
using ActorQuorum.Tests.Searches;

namespace ActorQuorum.Searches.Consensus;

/// <content>The limits on proposals, messages, memory and the retained log.</content>
internal sealed partial class LeaderSearch
{
    private readonly List<Entry> _entries = [];
    private readonly List<long> _appendedAt = [];
    private readonly Queue<LogRead> _diskReads = [];
    private long _passedIndex;
    private long _snapshotIndex;
    private long _unusableIndex;

    private long Last => _entries.Count;

    private long GetSize(long after, long last) => _entries.Skip((int)after).Take((int)(last - after)).Sum(entry => entry.SizeBytes);

    private void Propose()
    {
        var proposal = new Propose(++_request, new byte[_random.Pick(0, 32, 32, 96, 1100)])
        {
            OnlyInTerm = _random.Pick(0, 0, 1, 1, 2), IsExemptFromLimit = _random.OneIn(3),
        };
        var isWelcome = Core.AcceptsProposals && proposal.OnlyInTerm != 2;
        var hasRoom = proposal.IsExemptFromLimit || GetSize(Core.CommitIndex, Last) <= _options.UncommittedSizeBytes;
        var index = Last + 1;
        var effects = Turn(proposal);
        if (isWelcome && hasRoom) Assert.Equal(new(_request, index, 1), effects.Accepted.Single());
        else Assert.True(effects.Accepted.Count == 0 && effects.Refused.Contains(new(_request, IsOverloaded: isWelcome)));
    }

    private void CheckFlow(Effects effects)
    {
        foreach (var append in effects.Messages.OfType<AppendEntries>().Where(append => !append.Entries.IsEmpty))
        {
            var progress = Core.Followers.Single(progress => progress.Id == append.To);
            Assert.True(append.Entries.SequenceEqual(_entries.GetRange((int)append.PreviousIndex, append.Entries.Length)));
            Assert.True(append.Entries.Length == 1 || append.Entries.Sum(entry => entry.SizeBytes) <= _options.AppendSizeBytes);
            Assert.True(append.PreviousIndex >= _unusableIndex && progress.InFlightCount <= _options.AppendWindow);
            var arrived = Math.Max(_followers[append.To].Acknowledged, Core.Log.BaseIndex);
            Assert.True(progress.IsProbing || GetSize(arrived, append.PreviousIndex) < _options.AppendWindowBytes);
        }

        foreach (var beat in effects.Messages.OfType<Heartbeat>())
        {
            var follower = _followers[beat.To];
            Assert.True(beat.CommitIndex <= follower.Acknowledged && beat.KnownIncarnation >= follower.ToldIncarnation);
            Assert.True(beat.CommitTerm == 1 || beat.CommitIndex < Math.Max(1, Core.Log.BaseIndex));
        }

        foreach (var follower in effects.SnapshotRequests.Select(id => _followers[id]))
        {
            Assert.True(follower.Acknowledged < Core.Log.BaseIndex && follower.ToldIncarnation > 0);
            Assert.True(Now - follower.HeardAt < ElectionTime);
            Assert.False(Now - follower.SnapshotFailedAt < ElectionTime, "a failed snapshot is not repeated at once");
            follower.IncomingSnapshot = _snapshotIndex;
        }

        foreach (var entry in effects.Apply)
        {
            Assert.True(GetSize(Core.AppliedIndex, _passedIndex) < _options.LogMemoryBytes);
            Assert.Same(_entries[(int)_passedIndex++], entry);
            Assert.True(entry.Index <= Core.CommitIndex && entry.Index - Core.AppliedIndex <= _options.ApplyWindow);
        }

        var isIdle = _passedIndex == Last && Core.Followers.All(progress => progress.MatchIndex == Last);
        var loaded = GetSize(Core.Log.FirstLoadedIndex - 1, Core.Log.DurableIndex);
        Assert.True(loaded <= _options.LogMemoryBytes && (!isIdle || loaded <= _options.SettledLogMemoryBytes));
    }

    private void Compact()
    {
        var index = Core.AppliedIndex;
        if (index > 0 && _random.OneIn(8))
        {
            var unusable = _random.NextInt64(index) + 1;
            _unusableIndex = Math.Max(_unusableIndex, unusable);
            Turn(new EntryUnusable(unusable));
            Pass(50);
            if (!IsLeader) return;
            Assert.True(Core.Log.BaseIndex >= Math.Min(_unusableIndex, _snapshotIndex));
        }

        var needed = Core.Followers
            .Where(p => p.IsSnapshotting || (p.IsCatchingUp && (Now - _followers[p.Id].HeardAt < ElectionTime || p.InFlightCount > 0)))
            .Select(progress => Math.Max(progress.SnapshotIndex, progress.MatchIndex)).Append(index).Min();
        var expected = Math.Max(Core.Log.BaseIndex, _unusableIndex);
        while (Exceeds(_options.HeldEntries, _options.HeldSizeBytes)) expected++;
        while (expected < needed && Exceeds(_options.TrailingEntries, _options.TrailingSizeBytes)) expected++;
        _snapshotIndex = index;
        Turn(new SnapshotTaken(index));
        Assert.Equal(expected, Core.Log.BaseIndex);
        Assert.Equal(GetSize(expected, Last), Core.Log.SizeBytes);

        bool Exceeds(long count, long size) => index - expected > count || GetSize(expected, index) > size;
    }

    private void EndSnapshot(PlayedFollower follower, bool canFail)
    {
        var index = follower.IncomingSnapshot!.Value;
        var progress = Core.Followers.FirstOrDefault(progress => progress.Id == follower.Id && progress.IsSnapshotting);
        follower.IncomingSnapshot = null;
        if (canFail && _random.OneIn(4))
        {
            if (progress is not null) follower.SnapshotFailedAt = Now;
            Turn(new SnapshotFailed(follower.Id));
            return;
        }

        Turn(new SnapshotSent(follower.Id, SnapshotMetadata.None with { Index = index, Term = 1 }));
        if (canFail && _random.OneIn(4)) return;
        var isBehind = follower.ToldIncarnation == follower.Incarnation && follower.Stored <= index && index < Last;
        Turn(new Received(follower.Store(index, Now)));
        if (progress is not null && isBehind) Assert.True(progress.IsCatchingUp, "the entries after an installed snapshot are retained");
    }
}
