using System.Buffers;
using System.IO.Pipelines;
using ActorQuorum.Platform;
using ActorQuorum.Server.Grpc;
using Grpc.Core;

namespace ActorQuorum.Server.Tests.Grpc;

public sealed class RequestLimitsTests
{
    private const int Size = MemoryBudget.CallBytes + 100;
    private readonly ManualTime _time = new();

    [Fact]
    public async Task Memory_is_released_when_a_client_stops_sending_its_message()
    {
        var (pipe, budget) = (new Pipe(), new MemoryBudget(limitBytes: 10_000_000));
        var admission = new RequestLimits(1_000_000, budget, _time).AdmitAsync(pipe.Reader, null, CancellationToken.None).AsTask();
        await pipe.Writer.WriteAsync(WireClient.Frame(new byte[1000], claimedLength: 1_000_000));
        await Eventually.ShouldBeAsync(() => _time.Waiting.Count == 2, "the server waits for the rest");
        budget.ReservedBytes.ShouldBe(1_000_000 + MemoryBudget.CallBytes);
        _time.Advance(TimeSpan.FromSeconds(10));
        (await admission.InTime())
            .ShouldBe((0, new Status(StatusCode.Cancelled, "actorquorum: the request arrived too slowly: less than 32 KiB in 10 s")));
        budget.ReservedBytes.ShouldBe(0);
    }

    [Fact]
    public async Task Single_bytes_do_not_extend_the_timeout()
    {
        var pipe = new Pipe(new PipeOptions(readerScheduler: PipeScheduler.Inline, useSynchronizationContext: false));
        var admission = new RequestLimits(1_000_000, MemoryBudget.Unlimited, _time)
            .AdmitAsync(pipe.Reader, null, CancellationToken.None).AsTask();
        await pipe.Writer.WriteAsync(WireClient.Frame(new byte[1000], claimedLength: 1_000_000));
        for (var i = 0; i < 5; i++)
        {
            admission.IsCompleted.ShouldBeFalse();
            _time.Advance(TimeSpan.FromSeconds(2));
            await pipe.Writer.WriteAsync(new byte[1]);
        }

        (await admission.InTime()).Refusal.StatusCode.ShouldBe(StatusCode.Cancelled);
    }

    [Fact]
    public async Task A_client_that_sends_its_message_slowly_is_served()
    {
        const int PieceBytes = 50_000;
        var pipe = new Pipe(new PipeOptions(pauseWriterThreshold: 0));
        var admission = new RequestLimits(1_000_000, MemoryBudget.Unlimited, _time)
            .AdmitAsync(pipe.Reader, null, CancellationToken.None).AsTask();
        await pipe.Writer.WriteAsync(WireClient.Frame(new byte[PieceBytes], claimedLength: 5 * PieceBytes));
        for (var i = 1; i < 5; i++)
        {
            await Eventually.ShouldBeAsync(() => _time.Waiting.Contains(TimeSpan.FromSeconds(10)), "the server waits for more data");
            _time.Advance(TimeSpan.FromSeconds(9));
            await pipe.Writer.WriteAsync(new byte[PieceBytes]);
        }

        await pipe.Writer.CompleteAsync();
        (await admission.InTime()).ShouldBe(((5 * PieceBytes) + MemoryBudget.CallBytes, Status.DefaultSuccess));
    }

    [Fact]
    public async Task Messages_beyond_the_budget_are_refused_until_memory_is_returned()
    {
        var budget = new MemoryBudget(limitBytes: Size + 50);
        var limits = new RequestLimits(100, budget, _time);
        (await AdmitAsync(limits)).ShouldBe((Size, Status.DefaultSuccess));
        (await AdmitAsync(limits)).ShouldBe((0, new Status(StatusCode.ResourceExhausted, "etcdserver: too many requests")));
        budget.ReservedBytes.ShouldBe(Size);

        budget.Return(Size);
        (await AdmitAsync(limits)).TakenBytes.ShouldBe(Size);
    }

    [Fact]
    public async Task A_message_can_arrive_byte_by_byte()
    {
        var pipe = new Pipe(new PipeOptions(readerScheduler: PipeScheduler.Inline, useSynchronizationContext: false));
        var admission = new RequestLimits(100, MemoryBudget.Unlimited, _time)
            .AdmitAsync(pipe.Reader, null, CancellationToken.None).AsTask();
        var frame = WireClient.Frame([11, 22, 33]);
        foreach (var next in frame)
        {
            await pipe.Writer.WriteAsync(new[] { next });
        }

        await pipe.Writer.CompleteAsync();
        (await admission.InTime()).TakenBytes.ShouldBe(MemoryBudget.CallBytes + 3);
        (await pipe.Reader.ReadAtLeastAsync(frame.Length)).Buffer.ToArray().ShouldBe(frame);
    }

    [Fact]
    public async Task A_sender_that_has_stalled_loses_its_memory_to_another_call()
    {
        var (pipe, budget) = (new Pipe(), new MemoryBudget(limitBytes: 2_000_000));
        await pipe.Writer.WriteAsync(WireClient.Frame([], claimedLength: 1_000_000));
        var admission = new RequestLimits(1_000_000, budget, _time).AdmitAsync(pipe.Reader, null, CancellationToken.None).AsTask();
        budget.TryReserve(1_000_000).ShouldBeFalse();

        _time.Advance(StalledClientTracker.Grace);

        budget.TryReserve(1_000_000).ShouldBeTrue();
        (await admission.InTime()).Refusal.Detail.ShouldEndWith("other clients needed its memory");
        budget.ReservedBytes.ShouldBe(1_000_000);
    }

    private static async Task<(int TakenBytes, Status Refusal)> AdmitAsync(RequestLimits limits) =>
        await limits.AdmitAsync(PipeReader.Create(new ReadOnlySequence<byte>(WireClient.Frame(new byte[100]))),
            null, CancellationToken.None);
}
