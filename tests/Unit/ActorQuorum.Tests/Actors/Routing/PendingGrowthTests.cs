using ActorQuorum.Commands;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Etcd;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.Requests;
using ActorQuorum.StateMachine;
using ActorQuorum.StateMachine.Auth.Stored;
using ActorQuorum.Tests.StateMachine.Transactions;

namespace ActorQuorum.Tests.Actors.Routing;

/// <summary>The leader's store is nearly full, and may exceed its quota by 1,000 bytes.</summary>
[Trait("Kind", "gate")]
public sealed class PendingGrowthTests
{
    private readonly NodeFixture _fixture = new();

    public PendingGrowthTests()
    {
        _fixture.Turn(NodeFixture.Self);
        SetSize(999_990);
    }

    [Fact]
    public void A_write_waits_until_the_one_before_it_is_applied_even_if_that_caller_has_left()
    {
        var (first, _) = Send(Puts(10));
        var (second, _) = Send(Puts(10));
        _fixture.TakeProposalIds().ShouldBe([first.Id]);

        _fixture.Pending.Remove(first);
        _fixture.Tell(new StateApplied(null, []));
        _fixture.TakeProposalIds().ShouldBeEmpty();

        _fixture.Tell(new StateApplied(null, [new(first.Id, WaitOutcome.Applied, 1, new(0, null, 2, default))]));
        _fixture.TakeProposalIds().ShouldBe([second.Id]);
    }

    [Fact]
    public void One_command_that_exceeds_the_room_does_not_wait_for_small_writes_that_fit()
    {
        SetSize(990_000);
        var (small, _) = Send(Puts(1));
        var (large, _) = Send(Puts(128));
        Send(Puts(128));

        _fixture.TakeProposalIds().ShouldBe([small.Id, large.Id]);
    }

    [Fact]
    public void A_delete_does_not_wait()
    {
        var (put, _) = Send(Puts(10));
        var (delete, _) = Send(Command.Encode(CommandKind.DeleteRange, Txns.Delete("a", "z").RequestDeleteRange));

        _fixture.TakeProposalIds().ShouldBe([put.Id, delete.Id]);
    }

    [Fact]
    public void A_refused_proposal_and_a_new_term_end_reservations()
    {
        var (first, _) = Send(Puts(10));
        _fixture.Turn(NodeFixture.Self, refused: [new Refused(first.Id, IsOverloaded: true)]);
        var (second, _) = Send(Puts(10));
        _fixture.Term++;
        _fixture.Turn(NodeFixture.Self);
        SetSize(999_990);
        var (third, _) = Send(Puts(10));

        _fixture.TakeProposalIds().ShouldBe([first.Id, second.Id, third.Id]);
    }

    [Fact]
    public void Roles_cannot_be_added_far_beyond_the_quota_but_can_be_deleted()
    {
        SetSize(1_002_000);

        var (_, added) = Send(Command.Encode(CommandKind.Auth, new AuthChange { Kind = AuthChange.Types.Kind.AddRole, Role = "r" }));
        var (delete, _) = Send(Command.Encode(CommandKind.Auth, new AuthChange { Kind = AuthChange.Types.Kind.DeleteRole, Role = "r" }));

        added.Answers.ShouldBe([nameof(QuorumError.NoSpace)]);
        _fixture.TakeProposalIds().ShouldBe([delete.Id]);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(100)]
    [InlineData(128)]
    public void The_estimate_is_an_upper_bound(int puts)
    {
        var store = new KeyValueStore();
        store.Apply(1, Command.Encode(CommandKind.LeaseGrant, new LeaseGrantRequest { ID = 1, TTL = 10 }));
        var before = store.Space.SizeBytes;
        var command = Command.Encode(
            CommandKind.Txn, Txns.Do([.. Enumerable.Range(1, puts).Select(i => Txns.Put($"{(char)i}", "", lease: 1))]));

        store.Apply(2, command).Error.ShouldBeNull();

        CommandGrowth.GetMaxBytes(command).ShouldBeInRange(store.Space.SizeBytes - before, 2 * (store.Space.SizeBytes - before));
    }

    private static ReadOnlyMemory<byte> Puts(int count) =>
        Command.Encode(CommandKind.Txn, Txns.Do([.. Enumerable.Range(0, count).Select(i => Txns.Put($"{i}"))]));

    private void SetSize(long sizeBytes) =>
        _fixture.Node.StorageStatus.State = _fixture.Node.View.State
            with { AppliedTerm = _fixture.Term, QuotaBytes = 1_000_000, SizeBytes = sizeBytes };

    private (Request Request, RecordedReply Reply) Send(ReadOnlyMemory<byte> command)
    {
        var sent = _fixture.Ask(RequestKind.Command, command, null);
        _fixture.Advance(GroupCommitGate.SlowTime);
        return sent;
    }
}
