using System.Collections.Immutable;
using ActorQuorum.BackgroundTasks.Members;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Remoting.Messages;

namespace ActorQuorum.Tests.BackgroundTasks;

public sealed class ElectionHistoryTests
{
    private static readonly MemberId s_self = new(1);
    private static readonly MemberId s_other = new(2);
    private static readonly TimeSpan s_second = TimeSpan.FromSeconds(1);
    private readonly ElectionHistory _history = new(s_self);

    [Fact]
    public void The_winner_knows_why_there_was_an_election()
    {
        Change(Role.Candidate, 5, MemberId.None, RoleCause.PreVotesWon, s_other, s_second);
        Change(Role.Leader, 5, s_self, RoleCause.VotesWon, MemberId.None, TimeSpan.Zero);
        _history.RecordsAt(s_second).ShouldBe([new(5, s_self, s_second, ElectionCause.LeaderSilent, s_other, s_second)]);
    }

    [Fact]
    public void Another_members_election_has_no_known_cause()
    {
        Change(Role.Candidate, 5, MemberId.None, RoleCause.PreVotesWon, MemberId.None, TimeSpan.Zero);
        Change(Role.Follower, 5, s_other, RoleCause.LeaderHeard, s_other, TimeSpan.Zero);
        _history.RecordsAt(TimeSpan.Zero).ShouldBe([new(5, s_other, TimeSpan.Zero, ElectionCause.Unknown, MemberId.None, TimeSpan.Zero)]);
    }

    [Fact]
    public void Only_the_latest_elections_are_kept()
    {
        for (var term = 1; term <= 100; term++) Change(Role.Follower, term, s_other, RoleCause.LeaderHeard, s_other, TimeSpan.Zero);
        _history.RecordsAt(TimeSpan.Zero).Select(election => election.Term)
            .ShouldBe(Enumerable.Range(0, PeerSummary.MaxElections).Select(i => 100L - i));
    }

    private void Change(Role to, long term, MemberId leader, RoleCause cause, MemberId other, TimeSpan silence) =>
        _history.Add(new(Role.Follower, to, term, leader, cause, other, silence, ImmutableArray<MemberId>.Empty), TimeSpan.Zero);
}
