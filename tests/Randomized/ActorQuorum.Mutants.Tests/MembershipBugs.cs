using System.Collections.Immutable;
using Xunit.Abstractions;

namespace ActorQuorum.Mutants.Tests;

public sealed class MembershipBugs(ITestOutputHelper output) : KnownBugs(output)
{
    private const string Changes = "src/ActorQuorum.Core/Raft/RaftCore.Membership.cs";
    private const string Elections = "src/ActorQuorum.Core/Raft/RaftCore.Elections.cs";
    private const string Membership = "src/ActorQuorum.Core/Raft/Members/Membership.cs";
    private const string Plan = "src/ActorQuorum.Core/Raft/Members/MembershipPlan.cs";
    private const string Promotion = "src/ActorQuorum.Core/Raft/RaftCore.Promotion.cs";

    private static readonly ImmutableArray<Mutant> All =
    [
        Bug("joint consensus requires only the new majority",
            new Edit(Membership,
                "IsMajority(Voters, predicate) && (!IsJoint || IsMajority(Outgoing, predicate));",
                "IsMajority(Voters, predicate);"),
            new Edit(Membership, "return IsJoint ? Math.Min(index, GetMajorityIndex(Outgoing, getIndex)) : index;", "return index;")),
        Bug("new majority alone elects a leader during joint consensus",
            new Edit(Elections,
                "private bool HasWon() => Membership.IsQuorum(",
                "private bool HasWon() => new Members.Membership(Membership.Voters).IsQuorum(")),
        Bug("old majority alone elects a leader during joint consensus",
            new Edit(Elections,
                "private bool HasWon() => Membership.IsQuorum(",
                "private bool HasWon() => "
                + "new Members.Membership(Membership.IsJoint ? Membership.Outgoing "
                + ": Membership.Voters).IsQuorum(")),
        Bug("voters changed without joint consensus",
            new Edit(Plan,
                "member with { IsOutgoing = member.IsVoter, IsVoter = willVote(member),",
                "!willVote(member) && member.IsVoter ? null : member with { IsVoter = willVote(member),")),
        Bug("learner counts toward the quorum",
            new Edit(Membership,
                "members.Where(member => member.IsVoter).Select",
                "members.Where(member => member.IsVoter || !member.IsOutgoing).Select")),
        Bug("membership changed before the leader commits an entry in its term",
            new Edit(Changes,
                "private bool HasCommittedInTerm => _log.TermAt(CommitIndex) == Term;",
                "private static bool HasCommittedInTerm => true;")),
        Bug("second change starts while the first is in progress",
            new Edit(Changes,
                "private bool IsSettled => MembershipIndex <= CommitIndex && !Membership.IsJoint;",
                "private static bool IsSettled => true;"),
            new Edit(Changes, "if (!IsSettled || _changeRequest is not null)", "if (!IsSettled)"),
            new Edit(Changes,
                "if (Role != Role.Leader || MembershipIndex > CommitIndex || !HasCommittedInTerm) return;",
                "if (Role != Role.Leader || !HasCommittedInTerm) return;")),
        Bug("configuration not rolled back with its entry",
            new Edit("src/ActorQuorum.Core/Raft/RaftCore.Replication.cs", "_memberships.TruncatedFrom(index);", "")),
        Bug("removed leader counts itself",
            new Edit("src/ActorQuorum.Core/Raft/RaftCore.Commitment.cs",
                "Membership.GetQuorumIndex(GetMatchIndex)",
                "(Membership.IsVoter(Self) ? Membership "
                + ": Membership.With([new(Self, 1) { IsVoter = true }])).GetQuorumIndex(GetMatchIndex)"),

            // Not a bug: a leader removes itself only if no other node takes over, and this edit makes that case frequent.
            new Edit(Changes, "OnHandOver(next);", "{ }"))

            // The bug requires the leader's disk to be faster than a follower's.
            with { Faults = ["Loss", "SlowDisk", "HandOver"] },
        Bug("pending promotion never times out",
            new Edit(Promotion, "if (isForever || _now - since < member.Timeout) continue;", "continue;")),
        Bug("new member promoted before it has caught up",
            new Edit(Promotion,
                "if (IsIncluded(member) && !IsCaughtUp(member.Id))",
                "if (member.Incarnation == ulong.MaxValue)")),
        Bug("leader elected during joint consensus does not finish the change",
            new Edit(Changes, "if (latest.IsJoint) {", "if (latest.IsJoint && _log.TermAt(MembershipIndex) == Term) {")),
        Bug("snapshot's configuration ignored",
            new Edit("src/ActorQuorum.Core/Raft/Log/MembershipHistory.cs",
                "hasNone = metadata.IsSeed || metadata.Membership.Members.IsEmpty;",
                "hasNone = metadata.Index > 0;"))
            with { Snapshots = true, Faults = ["Crash", "Partition"] },
    ];

    public static TheoryData<string> Names => GetNames(All);

    [Theory]
    [MemberData(nameof(Names))]
    public void The_simulator_finds_the_bug(string bug) => AssertDetected(All, bug);

    private static Mutant Bug(string name, params ImmutableArray<Edit> edits) =>
        new(name, edits) { Nodes = 3, Changes = true };
}
