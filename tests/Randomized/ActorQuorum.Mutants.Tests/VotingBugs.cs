using System.Collections.Immutable;
using Xunit.Abstractions;

namespace ActorQuorum.Mutants.Tests;

public sealed class VotingBugs(ITestOutputHelper output) : KnownBugs(output)
{
    private const string Folder = "src/ActorQuorum.Core/Voting/";
    private const string Losses = Folder + "VotingCore.Losses.cs";
    private const string Mastership = Folder + "VotingCore.Mastership.cs";
    private const string Claims = Folder + "VotingCore.Claims.cs";
    private const string Epochs = Folder + "VotingCore.Epochs.cs";
    private const string Roster = Folder + "VotingCore.Roster.cs";
    private const string Votes = Folder + "VotingCore.Votes.cs";

    private static readonly ImmutableArray<Mutant> All =
    [
        Bug("tie between live and lost members counted as a majority",
            new Edit(Losses, "Live + Expected <= Lost", "Live + Expected < Lost"))
            with { Faults = ["Crash", "Partition"] },
        Bug("restarted member still counted as lost",
            new Edit(Roster, "removed += members.RemoveAll(entry => peer.Member.IsRestartOf(entry.Member));", "")),
        Bug("formation founded before discovery completes",
            new Edit(Votes, "(VotesInFormation || _now - _startedAt >= _options.Discovery)", "_now >= _startedAt")),
        Bug("node acts as master before its claim is accepted",
            new Edit(Claims,
                "if (IsAcceptedByMajority()) { RenewLease(); if (_now < _actingUntil) BecomeMaster();",
                "{ _actingUntil = _now + _options.StopAfter; BecomeMaster();")),
        Bug("half of the members counted as a majority",
            new Edit(Folder + "Members/Roster.cs", "return 2 * newVotes > newTotal &&", "return 2 * newVotes >= newTotal &&")),
        Bug("master keeps acting although no member responds",
            new Edit(Mastership,
                "return _followedAt.Count == 0 ? Peer.Never : _followedAt[(_followedAt.Count - 1) / 2];",
                "return _now;")),
        Bug("followers released before the master has stopped",
            new Edit(Folder + "VotingOptions.cs",
                "TimeSpan LostAfter { get; init; } = TimeSpan.FromMilliseconds(800)",
                "TimeSpan LostAfter { get; init; } = TimeSpan.FromMilliseconds(350)"),
            new Edit(Folder + "VotingOptions.cs", "if (LostAfter < StopAfter + (2 * Tick))", "if (LostAfter < Tick)"),
            new Edit(Folder + "VotingOptions.cs",
                "TimeSpan Settle { get; init; } = TimeSpan.FromMilliseconds(200)",
                "TimeSpan Settle { get; init; } = TimeSpan.FromMilliseconds(10)")),
        Bug("epoch used before it is durable",
            new Edit(Epochs,
                "_isEpochDurable = false; _isDirty = true; _persisting = epoch;",
                "DurableEpoch = _persisting = epoch; _isDirty = true;")),
        Bug("epoch lost on restart",
            new Edit(Folder + "VotingCore.cs", "_counter = _seenCounter = durable.Counter;", "_counter = _seenCounter = 0;")),
        Bug("younger formation does not yield",
            new Edit(Folder + "VotingCore.Formations.cs",
                "if (IsActingNow && !target.IsNone) Resign(\"an older formation was found\");",
                "")),
        Bug("node never asks to join another formation", new Edit(Folder + "VotingCore.Formations.cs", "_joining = joining;", "")),
        Bug("two nodes with the same name admitted",
            new Edit(Folder + "VotingCore.cs", "ResolveNameConflicts();", ""),
            new Edit(Folder + "VotingCore.Names.cs",
                "if (_now - peer.RejectedAt < s_rejectionInterval) return;",
                "if (_now >= peer.RejectedAt) return;")),
        Bug("node votes for a candidate with an older roster",
            new Edit(Votes,
                "if (IsCandidateOf(formation, peer) && peer.Last!.Stamp.CompareTo(newest) > 0) newest = peer.Last.Stamp;",
                "if (peer.IsLive && peer.Last is null) newest = default;"),
            new Edit(Votes, "IsCandidateOf(formation, peer) && peer.Last!.Stamp == newest &&", "IsCandidateOf(formation, peer) &&")),
        Bug("node accepts a claim while bound to another master",
            new Edit(Claims, "update.Epoch.Counter > _counter && (!IsBound || peer.Id == _epochOwner)", "update.Epoch.Counter > _counter"),
            new Edit(Folder + "VotingOptions.cs",
                "TimeSpan LostAfter { get; init; } = TimeSpan.FromMilliseconds(800)",
                "TimeSpan LostAfter { get; init; } = TimeSpan.FromMilliseconds(600)")),
    ];

    public static TheoryData<string> Names => GetNames(All);

    [Theory]
    [MemberData(nameof(Names))]
    public void The_simulator_finds_the_bug(string bug) => AssertDetected(All, bug);

    private static Mutant Bug(string name, params ImmutableArray<Edit> edits) =>
        new($"constant election: {name}", edits) { UsesConstantElection = true };
}
