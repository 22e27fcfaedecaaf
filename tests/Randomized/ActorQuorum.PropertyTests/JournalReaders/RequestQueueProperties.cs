using ActorQuorum.Commands;
using ActorQuorum.Journals;
using ActorQuorum.StateMachine.Operations;
using ActorQuorum.Stores;
using ActorQuorum.Tests.Journals.Fakes;
using ActorQuorum.Tests.Models;
using static ActorQuorum.PropertyTests.JournalReaders.VirtualTime;

namespace ActorQuorum.PropertyTests.JournalReaders;

/// <summary>
/// Sends bursts of requests to a node that responds in any order. The journal's request queue must keep its limits, and must not hold back
/// a request below them.
/// </summary>
internal sealed class RequestQueueProperties(Random random)
{
    private static readonly StoreRequest[] s_commands =
        [.. new[] { 0, 100, (1 << 20) - 1024, (4 << 20) - 1024 }.Select(size => new StoreRequest(CommandKind.Put, new byte[size]))];

    private readonly RequestQueue _queue = new();
    private readonly List<Request> _open = [];

    /// <summary>Cancelled requests can count until their turn comes.</summary>
    private long _cancelledBytes;

    private List<Request> Running => _open.FindAll(request => request.IsSent);

    private List<Request> Waiting => _open.FindAll(request => !request.IsSent);

    [PropertyTest("journal-request-queue", seeds: 3)]
    public static void The_request_queue_keeps_and_uses_its_limits(ulong seed) =>
        Simulate(seed, program => new RequestQueueProperties(program.Random).RunAsync());

    private async Task RunAsync()
    {
        for (var step = 0; step < 20; step++) await OverloadAsync();
        for (var step = 0; step < 150; step++)
        {
            if (_open.Count == 0 || (_open.Count < 400 && random.OneIn(3))) await SendBurstAsync();
            else await AnswerAsync();
            _open.ShouldAllBe(request => !request.Result.IsCompleted);
            var sizes = Running.ConvertAll(request => request.CountedBytes);
            sizes.Count.ShouldBeLessThanOrEqualTo(128);
            sizes.Order().SkipLast(1).Sum().ShouldBeLessThan(4 << 20);
            if (sizes.Count == 128 || sizes.Sum() >= 4 << 20) continue;
            Waiting.ShouldBeEmpty();
            _cancelledBytes = 0;
        }
    }

    private async Task SendBurstAsync()
    {
        var command = random.Pick(s_commands);
        var size = command.Message.Length;
        using var stop = new CancellationTokenSource();
        List<Request> burst = [];
        for (var count = random.Next(250); count > 0; count--)
        {
            var request = new Request(_queue, isUrgent: random.OneIn(3), command, stop.Token);
            var waitingBytes = Waiting.Sum(next => next.CountedBytes) + request.CountedBytes;
            if (GetError(request.Result) == QuorumError.Overloaded)
            {
                (!request.IsUrgent && waitingBytes + _cancelledBytes > 512 << 20).ShouldBeTrue("a refusal below the limit");
                continue;
            }

            if (!request.IsUrgent) waitingBytes.ShouldBeLessThanOrEqualTo(512 << 20);
            _open.Add(request);
            if (!request.IsSent) burst.Add(request);
        }

        if (!random.OneIn(6)) return;
        stop.Cancel(throwOnFirstException: true);
        await PassAsync(0.05);
        burst.ShouldAllBe(request => request.Result.IsCanceled && !request.IsSent);
        _open.RemoveAll(burst.Contains);
        _cancelledBytes += burst.Sum(request => request.CountedBytes);
    }

    private async Task AnswerAsync()
    {
        var waiting = Waiting;
        QuorumError? error = random.OneIn(5) ? random.Pick(QuorumError.NoLeader, QuorumError.LeaderUnreachable, QuorumError.Refused) : null;
        var ended = random.OneIn(2) ? Running : [random.Pick(Running)];
        foreach (var request in ended)
        {
            if (error is { } kind) request.Answer.SetException(new QuorumException(kind, "no"));
            else request.Answer.SetResult(StubGateway.Success);
        }

        await PassAsync(0.05);
        if (error is QuorumError.NoLeader or QuorumError.LeaderUnreachable) ended.AddRange(waiting);
        ended.ShouldAllBe(request => request.Result.IsCompleted && GetError(request.Result) == error);
        _open.RemoveAll(ended.Contains);
        if (_cancelledBytes == 0 && Waiting.DistinctBy(request => request.IsUrgent).Count() == 2)
            waiting.Where(request => request.IsSent).Sum(request => request.IsUrgent ? 1 : -1).ShouldBeInRange(-1, 1, "they take turns");
    }

    /// <summary>An overloaded node is asked again for about ten seconds.</summary>
    private async Task OverloadAsync()
    {
        var isShort = random.OneIn(2);
        var throws = random.OneIn(2);
        var overload = PassAsync(isShort ? random.Next(9) : 12 + random.Next(9));
        var node = new StubGateway(async () => overload.IsCompleted ? StubGateway.Success
            : throws ? throw new QuorumException(QuorumError.Overloaded, "busy") : Rejection.NoMemory.At(0));
        var gateway = _queue.Open(new(node), random.OneIn(2)).Gateway;
        var sending = gateway.QueryAsync(default, default, default);
        (await WaitForErrorAsync(sending) is null && (await sending).IsSuccess).ShouldBe(isShort);
        var cancelled = gateway.ProposeAsync(default, new(canceled: true));
        (await Task.WhenAny(cancelled)).IsCanceled.ShouldBeTrue();
    }

    private sealed class Request
    {
        public Request(RequestQueue queue, bool isUrgent, StoreRequest command, CancellationToken stop)
        {
            IsUrgent = isUrgent;
            CountedBytes = command.Message.Length + 1024;
            Result = queue.Open(new(new StubGateway(ReceiveAsync)), isUrgent).Gateway.ProposeAsync(command, stop);
        }

        public bool IsUrgent { get; }

        public long CountedBytes { get; }

        public bool IsSent { get; private set; }

        public TaskCompletionSource<CommandResult> Answer { get; } = new();

        public Task Result { get; }

        private Task<CommandResult> ReceiveAsync()
        {
            IsSent.ShouldBeFalse();
            IsSent = true;
            return Answer.Task;
        }
    }
}
