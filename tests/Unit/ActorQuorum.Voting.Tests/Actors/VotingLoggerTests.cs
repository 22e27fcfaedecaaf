using ActorQuorum.Core.Voting;
using ActorQuorum.Core.Voting.Members;
using ActorQuorum.Voting.Actors;

namespace ActorQuorum.Voting.Tests.Actors;

[Trait("Row", "QC-11")]
public sealed class VotingLoggerTests
{
    private static readonly VotingMember s_a = new(new(1), "A", "10.0.0.1", 8080, 1);
    private static readonly VotingMember s_b = new(new(2), "B", "10.0.0.2", 8081, 2);
    private static readonly VotingMember s_self = new(new(3), "node C", "10.0.0.3", 8082, 3);
    private static readonly FormationId s_formation = new(7, 0xABC);
    private static readonly FormationId s_younger = new(8, 0xDEF);

    private readonly ManualTime _time = new();
    private readonly VotingLogger _log;

    private RecordingLoggers Lines { get; } = new();

    public VotingLoggerTests() => _log = new(Lines, s_self.Name, new(_time, TimeSpan.FromSeconds(10)));

    private static (VotingEvent Event, string Line)[] Table =>
    [
        (new MasterSet(s_a, new(s_formation, 2)), "node C set A as new master, epoch 2@abc"),
        (new MasterSet(s_self, new(s_formation, 3)), "node C set node C as new master, epoch 3@abc"),
        (new MemberAdded(s_b, 2), "node C added B (10.0.0.2:8081) to connected by handshake, 2 nodes connected now"),
        (new MemberReturned(s_b, 3), "node C reconnected to B (10.0.0.2:8081), 3 nodes connected now"),
        (new MemberLost(s_b, TimeSpan.FromMilliseconds(803.2), 2, 1),
            "node C lost connection from B: no message for 803 ms; 2 live and 1 lost now"),
        (new MemberDispatched(s_b), "node C: B left gracefully (dispatched)"),
        (new MemberLeft(s_b, s_formation), "node C: B has joined formation abc"),
        (new MemberRefused(s_b, RejectionReason.NameTaken, s_a),
            "node C rejected B (10.0.0.2:8081): the live node at 10.0.0.1:8080 has the same name"),
        (new MemberRefused(s_b, RejectionReason.Full, null),
            "node C rejected B (10.0.0.2:8081): the cluster already has the maximum number of members"),
        (new FormationJoined(FormationId.None, s_formation, s_a), "node C joins formation abc, whose master is A"),
        (new FormationJoined(s_younger, s_formation, s_a), "node C joins formation abc, whose master is A, and leaves def"),
        (new RosterSettled(4), "node C counts 4 members, so a majority is 3"),
        (new MajorityAwaited("1 live, 1 lost."), "node C is waiting for a majority and has no master: 1 live, 1 lost."),
    ];

    [Fact]
    public void Each_event_is_logged_as_one_line_with_the_node_name()
    {
        foreach (var (votingEvent, line) in Table) CaptureLines(log => log.Write(votingEvent)).ShouldBe([line]);
        typeof(VotingEvent).Assembly.GetTypes().Where(type => type.IsSubclassOf(typeof(VotingEvent)))
            .Except(Table.Select(row => row.Event.GetType()))
            .ShouldBeEmpty("the table must cover every event type");
    }

    [Fact]
    public void A_node_logs_that_the_cluster_is_full() =>
        CaptureLines(log => log.Write(new MemberRefused(s_self, RejectionReason.Full, null)))
            .ShouldBe(["node C cannot join: the cluster already has the maximum number of members"]);

    [Fact]
    public void Role_changes_and_stop_reasons_are_logged()
    {
        var change = new Core.Voting.VotingRoleChange(
            Core.Voting.VotingRole.None, Core.Voting.VotingRole.Slave, s_a, new(s_formation, 2), "a master is active");
        CaptureLines(log => log.Write(change)).ShouldBe(["node C None \u2192 Slave epoch 2@abc (a master is active)"]);
        CaptureLines(log => log.Write(new VotingStop(VotingStopReason.Dispatched, "It was asked to dispatch.")))
            .ShouldBe(["node C has left the cluster"]);
        CaptureLines(log => log.Write(new VotingStop(VotingStopReason.MoreLostThanLive, "It is dispatching because of that.")))
            .ShouldBe(["node C is dispatching because of that."]);
        CaptureLines(log => log.Write(new VotingStop(VotingStopReason.NameTaken, "B rejected it.")))
            .ShouldBe(["node C is stopping: B rejected it."]);
    }

    [Fact]
    public void Repeated_refusals_of_a_node_are_logged_once_per_period()
    {
        for (var i = 0; i < 5; i++)
        {
            _log.Write(new MemberRefused(s_b, RejectionReason.NameTaken, s_a));
            _log.Write(new MemberRefused(s_b with { Name = $"peer {i}" }, RejectionReason.Full, null));
        }

        Lines.Warnings.Count.ShouldBe(2);
        _time.Advance(TimeSpan.FromSeconds(11));
        _log.Write(new MemberRefused(s_b, RejectionReason.NameTaken, s_a));
        Lines.Warnings.Count.ShouldBe(3);
    }

    private static string[] CaptureLines(Action<VotingLogger> write)
    {
        var lines = new RecordingLoggers();
        write(new(lines, s_self.Name, new(TimeProvider.System, TimeSpan.FromSeconds(10))));
        return [.. lines.Infos.Concat(lines.Warnings).Concat(lines.Errors).Select(line => line.Trim())];
    }
}
