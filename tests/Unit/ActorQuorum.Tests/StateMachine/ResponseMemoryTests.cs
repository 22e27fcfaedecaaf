using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.Node.Instances;
using ActorQuorum.Platform;
using ActorQuorum.StateMachine;
using ActorQuorum.StateMachine.Operations;
using ActorQuorum.Tests.Node.Instances;
using static ActorQuorum.Tests.StateMachine.Transactions.Txns;

namespace ActorQuorum.Tests.StateMachine;

/// <summary>The memory limit for answers can refuse an answer, but never changes the effect of a command.</summary>
public sealed class ResponseMemoryTests
{
    private const int ValueBytes = 100_000;
    private readonly MemoryBudget _memory = new(limitBytes: 4 * ValueBytes);
    private readonly KeyValueStore _store;

    public ResponseMemoryTests()
    {
        _store = new(responseLimitBytes: 10 * ValueBytes, memory: _memory);
        for (var i = 0; i < 5; i++)
            _store.Apply(
                1, Command.Encode(CommandKind.Put, new PutRequest { Key = Bytes($"a{i}"), Value = Bytes(new string('x', ValueBytes)) }));
    }

    [Fact]
    public void A_command_without_memory_for_its_answer_takes_effect()
    {
        var result = _store.Apply(1, PutAndRead("a"));
        (result.Code, result.Error, result.Revision).ShouldBe((14, Rejection.ResponseLost.Error, 7));
        _memory.ReservedBytes.ShouldBe(0);
        _store.Apply(1, PutAndRead("a0")).Payload.Length.ShouldBeGreaterThan(ValueBytes);
    }

    [Fact]
    public void An_answer_without_a_waiting_caller_needs_no_memory()
    {
        _store.Apply(1, PutAndRead("a0")).Payload.Length.ShouldBeGreaterThan(ValueBytes);
        var result = _store.Begin(1, PutAndRead("a0"), isAwaited: false)!;
        (result.Error, result.Revision, result.Payload.Length).ShouldBe((null, 8, 0));

        var deletion = Command.Encode(
            CommandKind.DeleteRange, new DeleteRangeRequest { Key = Bytes("a"), RangeEnd = Bytes("b"), PrevKv = true });
        result = _store.Begin(1, deletion, isAwaited: false)!;
        (result.Error, result.Revision, result.Payload.Length).ShouldBe((null, 9, 0));
    }

    [Fact]
    public void An_answer_over_the_limit_refuses_the_command_on_every_node()
    {
        for (var i = 5; i < 12; i++)
            _store.Apply(
                1, Command.Encode(CommandKind.Put, new PutRequest { Key = Bytes($"a{i}"), Value = Bytes(new string('x', ValueBytes)) }));
        foreach (var isAwaited in (bool[])[true, false])
            (_store.Begin(1, PutAndRead("a"), isAwaited)!.Error, _store.Revision).ShouldBe((Rejection.ResponseTooLarge.Error, 13));
    }

    [Fact]
    public void A_query_without_memory_for_its_answer_is_refused()
    {
        var query = Command.Encode(CommandKind.Range, new RangeRequest { Key = Bytes("a"), RangeEnd = Bytes("b") });
        _store.View.Query(query).Error!.ShouldContain("but this member has memory for 300000; ask for less");
        _memory.TryReserve(250_000).ShouldBeTrue();
        var one = Command.Encode(CommandKind.Range, new RangeRequest { Key = Bytes("a0") });
        _store.View.Query(one).Error.ShouldBe(Rejection.NoMemory.Error);
        _memory.Return(250_000);
        _store.View.Query(one).Payload.Length.ShouldBeGreaterThan(ValueBytes);
        _memory.ReservedBytes.ShouldBe(0);
    }

    [Fact]
    public void The_parts_of_an_answer_count_against_the_budget_until_the_answer_is_complete()
    {
        // The two parts and the combined answer need four times the size of a value.
        var query = Command.Encode(CommandKind.Txn, Do(Get("a0"), Get("a1")));
        _store.View.Query(query).Error!.ShouldContain("but this member has memory for 150000");
        _store.Apply(1, query).Error.ShouldBe(Rejection.ResponseLost.Error);
        _store.View.Query(Command.Encode(CommandKind.Txn, Do(Get("a0")))).Payload.Length.ShouldBeGreaterThan(ValueBytes);
        _memory.ReservedBytes.ShouldBe(0);
    }

    [Fact]
    public void A_part_is_not_built_if_the_complete_answer_would_not_fit()
    {
        _memory.TryReserve(150_000).ShouldBeTrue();
        var command = PutAndRead("a0");
        var allocatedBytes = GC.GetAllocatedBytesForCurrentThread();
        var result = _store.Apply(1, command);
        (GC.GetAllocatedBytesForCurrentThread() - allocatedBytes).ShouldBeLessThan(ValueBytes);
        result.Error.ShouldBe(Rejection.ResponseLost.Error);
    }

    [Fact]
    public async Task An_answer_counts_against_the_budget_until_its_caller_receives_it()
    {
        var result = _store.Apply(1, PutAndRead("a0"));
        var (pool, work) = (LocalRequestPools.Create(_memory), new Queue<IThreadPoolWorkItem>());
        var call = new LocalCall { Batches = new(1, new ManualTime(), work.Enqueue) };
        LocalRequest[] requests = [pool.Rent(), pool.Rent(), pool.Rent()];
        var answers = Array.ConvertAll(requests, request => request.Open(call).AsTask());
        foreach (var request in requests) request.Respond(result);
        _memory.ReservedBytes.ShouldBe(2 * result.Payload.Length);

        work.Dequeue().Execute();
        (await answers[2]).Error.ShouldBe(Rejection.ResponseLost.Error);
        _memory.ReservedBytes.ShouldBe(0);

        var abandoned = pool.Rent();
        _ = abandoned.Open(call).AsTask();
        pool.Fail(QuorumError.Stopped, "the node has stopped");
        abandoned.Respond(result);
        _memory.ReservedBytes.ShouldBe(0);
    }

    [Fact]
    public void Old_answers_are_garbage_collected_before_they_outgrow_the_live_heap()
    {
        // With a large live heap, the GC on its own would let several times as much garbage accumulate.
        const int AnswerBytes = 1 << 20;
        byte[][] inUse = [.. Enumerable.Range(0, 100).Select(_ => new byte[AnswerBytes])];
        GC.Collect();
        var memory = new MemoryBudget(limitBytes: inUse.Length * AnswerBytes);
        var collections = GC.CollectionCount(GC.MaxGeneration);
        for (var i = 0; i < inUse.Length / 2; i++) memory.AllocateResponse(AnswerBytes);
        GC.CollectionCount(GC.MaxGeneration).ShouldBeGreaterThan(collections);
        GC.KeepAlive(inUse);
    }

    private static ReadOnlyMemory<byte> PutAndRead(string key) =>
        Command.Encode(CommandKind.Txn, Do(Put("b"), Get(key, key.Length == 1 ? "b" : "")));
}
