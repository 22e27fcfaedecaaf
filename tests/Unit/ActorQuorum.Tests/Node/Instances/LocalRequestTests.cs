using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.Node.Instances;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.StateMachine;

namespace ActorQuorum.Tests.Node.Instances;

public sealed class LocalRequestTests
{
    private static readonly CommandResult s_result = new(0, null, 1, default);

    private readonly LocalRequestPool _pool = LocalRequestPools.Create();

    [Fact]
    public async Task A_late_answer_to_an_abandoned_call_never_reaches_the_next_caller()
    {
        var abandoned = _pool.Rent();
        var first = abandoned.Open(default).AsTask();
        _pool.Fail(QuorumError.Stopped, "the node has stopped");
        await Should.ThrowAsync<QuorumException>(first);

        var next = _pool.Rent();
        var second = next.Open(default).AsTask();
        abandoned.Respond(s_result with { Revision = 2 });
        next.Respond(s_result);
        (await second).ShouldBe(s_result);
    }

    [Fact]
    public async Task A_query_keeps_its_permit_until_its_read_has_ended()
    {
        var admission = new PendingRequestLimiter(1, 1);
        var clock = new BlockedClock();
        var request = LocalRequestPools.Create(hashClock: clock).Rent();
        var hash = Command.Encode(CommandKind.HashKV, new HashKVRequest());
        var answer = request.Open(new(RequestKind.Query, hash, default), admission.TryEnter(1, out _)).AsTask();
        request.RespondFrom(new KeyValueStore().View);
        await clock.Entered.Task.WaitAsync(Eventually.Deadline);
        admission.IsIdle.ShouldBeFalse();
        clock.Timestamp.SetException(new IOException());
        await Should.ThrowAsync<IOException>(answer);
        admission.IsIdle.ShouldBeTrue();
    }

    [Fact]
    public void After_a_burst_the_pool_keeps_a_limited_number_of_requests()
    {
        LocalRequest[] Rent() => [.. Enumerable.Range(0, 2 * LocalRequestPool.MaxUnused).Select(_ => _pool.Rent())];
        var burst = Rent();
        foreach (var request in burst) _pool.Return(request, isReusable: true);
        Rent().Intersect(burst).Count().ShouldBe(LocalRequestPool.MaxUnused);
    }

    private sealed class BlockedClock : TimeProvider
    {
        public TaskCompletionSource Entered { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public TaskCompletionSource<long> Timestamp { get; } = new();

        public override long GetTimestamp()
        {
            Entered.TrySetResult();
            return Timestamp.Task.GetAwaiter().GetResult();
        }
    }
}
