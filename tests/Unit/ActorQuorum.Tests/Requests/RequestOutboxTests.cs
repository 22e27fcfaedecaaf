using ActorQuorum.Platform;
using ActorQuorum.Remoting.Encodings;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.Requests;
using ActorQuorum.Tests.Actors;

namespace ActorQuorum.Tests.Requests;

public sealed class RequestOutboxTests
{
    private const int MinFrameBytes = 64 << 10;
    private static readonly MemberId s_leader = new(2);
    private readonly RecordedPeers _peers = new();
    private readonly MemoryBudget _memory = new(limitBytes: 44 << 20);
    private readonly RequestOutbox _outbox;

    public RequestOutboxTests() => _outbox = new(_peers, _memory);

    [Fact]
    public void Queued_answers_count_against_the_memory_budget_until_they_are_sent_or_dropped()
    {
        for (var i = 0; i < 3; i++) Answer(4 << 20);
        _memory.ReservedBytes.ShouldBe(8 << 20);
        _outbox.Tick();
        _memory.ReservedBytes.ShouldBe(4 << 20);
        _outbox.DropWaiting();
        _memory.ReservedBytes.ShouldBe(0);
    }

    [Theory]
    [InlineData(100)]
    [InlineData(1_400_000)]
    public void Requests_wait_while_the_connection_to_the_leader_has_a_long_queue(int sizeBytes)
    {
        var forward = new Forward(1, RequestKind.Command, new byte[sizeBytes], TimeSpan.FromSeconds(1));
        _outbox.Send(s_leader, forward).ShouldBeTrue();
        _peers.Queue = new(Messages: 7, Bytes: 9 << 20);
        _outbox.Tick();
        _outbox.Tick();
        _outbox.Send(s_leader, forward).ShouldBeFalse();
        _outbox.Send(new MemberId(3), forward).ShouldBeTrue("a new leader has its own connection");

        _peers.Queue = default;
        _outbox.Tick();
        _outbox.Send(s_leader, forward).ShouldBeTrue();
    }

    [Fact]
    public void Requests_of_a_full_batch_that_was_not_sent_are_returned()
    {
        _peers.IsFull = true;
        for (var id = 1; id <= 3; id++)
            _outbox.Send(s_leader, new Forward(id, RequestKind.Command, new byte[15_000], TimeSpan.FromSeconds(1))).ShouldBeTrue();
        _peers.IsFull = false;
        _outbox.Flush().Select(forward => forward.RequestId).ShouldBe([1, 2]);
        _peers.Sent.ShouldHaveSingleItem().ShouldBeOfType<Forward>().RequestId.ShouldBe(3);
        _outbox.Flush().ShouldBeEmpty();
    }

    [Fact]
    public void An_answer_that_has_waited_too_long_is_replaced_by_an_error()
    {
        var memory = new MemoryBudget(limitBytes: 1 << 30);
        var outbox = new RequestOutbox(_peers, memory);
        var reply = new ForwardReply(1, new(0, null, 1, new byte[4 << 20]), null, null);
        for (var i = 0; i < 101; i++) outbox.Send(s_leader, reply);
        outbox.Send(s_leader, reply with { RequestId = 2 });
        for (var i = 0; i < 100; i++) outbox.Tick();
        _peers.Take();

        outbox.Tick();
        outbox.Flush();
        var lost = _peers.Sent.ShouldHaveSingleItem().ShouldBeOfType<ForwardReply>();
        (lost.RequestId, lost.Error, memory.ReservedBytes).ShouldBe((2, QuorumError.OutcomeUnknown, 0));
    }

    [Theory]
    [InlineData(96, QuorumError.OutcomeUnknown)]
    [InlineData(256, null)]
    public void An_answer_whose_copies_would_not_fit_into_the_heap_is_replaced_by_an_error(long heapMiB, QuorumError? expected)
    {
        var outbox = new RequestOutbox(_peers, _memory, new HeapBudget(heapMiB << 20).MaxForwardedResponseBytes);

        outbox.Send(s_leader, new ForwardReply(1, new(0, null, 1, new byte[7 << 20]), null, null));
        outbox.Flush();

        _peers.Sent.ShouldHaveSingleItem().ShouldBeOfType<ForwardReply>().Error.ShouldBe(expected);
    }

    [Fact]
    public void Large_answers_leave_room_for_heartbeats()
    {
        const int MiB = 1 << 20;
        foreach (var sizeBytes in (int[])[3 * MiB, 2 * MiB, MiB / 2, 7 * MiB, MiB]) Answer(sizeBytes);
        Sent().ShouldBe([3 * MiB, MiB / 2]);
        _outbox.Tick();
        Sent().ShouldBe([2 * MiB], "the others are sent later");
        _outbox.Tick();
        Sent().ShouldBe([7 * MiB]);
        _outbox.Tick();
        Sent().ShouldBe([MiB]);
    }

    [Fact]
    public void A_large_answer_that_cannot_be_sent_is_reported()
    {
        const int MiB = 1 << 20;
        for (var i = 0; i < 10; i++) Answer(4 * MiB);
        _outbox.Flush();
        var lost = _peers.Take().Select(sent => sent.Message).OfType<ForwardReply>().Single(reply => reply.Result is null);
        (lost.Error, lost.Detail).ShouldBe((
            QuorumError.OutcomeUnknown,
            "the command was applied, but the leader's response of 4194304 bytes was dropped because limits.client-memory is exhausted; "
            + "read the data again, or ask for less data"));

        _peers.IsFull = true;
        _outbox.Tick();
        _peers.IsFull = false;
        _outbox.Flush();
        Sent().ShouldBe([0]);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_batch_of_failures_fits_into_the_smallest_frame(bool isResult)
    {
        var text = new string('é', 200);
        for (var id = 1; id <= 1000; id++)
            _outbox.Send(s_leader, isResult
                ? new ForwardReply(id, new(1, text, 1, default), null, null)
                : new ForwardReply(id, null, QuorumError.Overloaded, text));
        _outbox.Flush();
        _peers.Sent.Sum(message => message is RequestBatch batch ? batch.Replies.Length : 1).ShouldBe(1000);
        _peers.Sent.ShouldAllBe(message => MessageEncoding.Fits(message, MinFrameBytes));
    }

    private void Answer(int sizeBytes) => _outbox.Send(s_leader, new ForwardReply(1, new(0, null, 1, new byte[sizeBytes]), null, null));

    private int[] Sent() => [.. _peers.Take().Select(sent => ((ForwardReply)sent.Message).Result?.Payload.Length ?? 0)];
}
