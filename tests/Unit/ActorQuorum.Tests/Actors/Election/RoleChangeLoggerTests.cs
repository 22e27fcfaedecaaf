using ActorQuorum.Actors.Election;
using ActorQuorum.Core.Raft.Messages;

namespace ActorQuorum.Tests.Actors.Election;

public sealed class RoleChangeLoggerTests
{
    [Fact]
    public void Following_the_same_leader_again_in_the_same_term_is_not_logged_twice()
    {
        var logger = new RecordingLogger();
        var log = new RoleChangeLogger(logger, "n2", _ => "n1");
        var follows = new RoleChange(Role.Follower, Role.Follower, 82, new(1), RoleCause.LeaderHeard, new(1), default, []);

        log.Write(follows);
        log.Write(follows with { To = Role.PreCandidate });
        log.Write(follows);
        log.Write(follows with { Term = 83 });

        logger.Infos.Count(line => line.Contains("follows n1", StringComparison.Ordinal)).ShouldBe(2);
    }

    /// <summary>This node was the most recent leader, so the time since it last heard from its predecessor is meaningless.</summary>
    [Fact]
    public void A_former_leader_does_not_log_how_long_its_predecessor_has_been_silent()
    {
        var logger = new RecordingLogger();
        var log = new RoleChangeLogger(logger, "n1", _ => "n2");
        var silent = new RoleChange(
            Role.Follower, Role.Candidate, 5, default, RoleCause.PreVotesWon, new(2), TimeSpan.FromMilliseconds(400), []);

        log.Write(silent);
        log.Write(silent with { From = Role.Candidate, To = Role.Leader, Cause = RoleCause.VotesWon, Leader = new(1) });
        log.Write(silent with { From = Role.Leader, To = Role.Follower, Cause = RoleCause.QuorumLost });
        log.Write(silent with { Silence = TimeSpan.FromMilliseconds(6469) });
        logger.Infos[^1].ShouldContain("no leader since it stepped down");
        log.Write(silent with { From = Role.Candidate, To = Role.Follower, Cause = RoleCause.LeaderHeard, Leader = new(2) });
        log.Write(silent with { Silence = TimeSpan.FromMilliseconds(350) });
        logger.Infos[^1].ShouldContain("no message from n2 for 350 ms");
    }
}
