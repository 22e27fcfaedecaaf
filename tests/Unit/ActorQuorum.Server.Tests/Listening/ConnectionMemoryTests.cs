using System.Buffers;
using System.IO.Pipelines;
using ActorQuorum.Platform;
using ActorQuorum.Server.Buffers;
using ActorQuorum.Server.Calls;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Http;

namespace ActorQuorum.Server.Tests.Listening;

public sealed class ConnectionMemoryTests
{
    private const int ConnectionBytes = 40 << 10;
    private readonly MemoryBudget _budget = new(limitBytes: 1 << 20);
    private readonly ManualTime _time = new();
    private readonly ConnectionBudget _account;

    public ConnectionMemoryTests() => _account = new(_budget, ConnectionBytes, _time);

    [Fact]
    public void Buffers_are_charged_until_they_are_given_back()
    {
        var connection = _account.TryOpen(_ => { })!;
        var blocks = Rent(connection, 44);
        _budget.ReservedBytes.ShouldBe(ConnectionBytes + (3 * 40 * ConnectionMemory.BlockBytes));

        blocks[..40].ForEach(block => block.Dispose());
        _budget.ReservedBytes.ShouldBe(ConnectionBytes);

        connection.Dispose();
        blocks[40..].ForEach(block => block.Dispose());
        _budget.ReservedBytes.ShouldBe(0);
    }

    [Fact]
    public async Task A_stalled_connection_is_closed_before_a_larger_one_that_is_active()
    {
        var closed = new TaskCompletionSource<string>();
        using var stalled = _account.TryOpen(_ => closed.TrySetResult("stalled"))!;
        using var active = _account.TryOpen(_ => closed.TrySetResult("active"))!;
        Rent(stalled, 30);
        _time.Advance(StalledClientTracker.Grace);

        Rent(active, 50);

        (await closed.Task.InTime()).ShouldBe("stalled");
        _budget.ReservedBytes.ShouldBe(ConnectionBytes + (3 * 48 * ConnectionMemory.BlockBytes));
    }

    [Fact]
    public async Task A_connection_that_alone_exhausts_the_account_is_closed()
    {
        var closed = new TaskCompletionSource();
        using var greedy = _account.TryOpen(_ => closed.SetResult())!;

        Rent(greedy, 200);

        await closed.Task.InTime();
        _budget.ReservedBytes.ShouldBe(0);
    }

    [Fact]
    public async Task Reads_wait_until_an_evicted_connection_has_ended_and_its_own_reads_fail()
    {
        using var other = _account.TryOpen(_ => { })!;
        using var greedy = _account.TryOpen(_ => { })!;
        Rent(greedy, 200);

        var reading = new PacedInput(PipeReader.Create(new ReadOnlySequence<byte>([1])), other).ReadAsync().AsTask();
        reading.IsCompleted.ShouldBeFalse();
        var own = new PacedInput(PipeReader.Create(new ReadOnlySequence<byte>([1])), greedy).ReadAsync().AsTask();
        own.IsCompleted.ShouldBeTrue();
        await Should.ThrowAsync<OperationCanceledException>(own);

        greedy.Dispose();
        _time.Advance(TimeSpan.FromMilliseconds(10));
        (await reading.InTime()).Buffer.Length.ShouldBe(1);
    }

    [Fact]
    public void At_the_limit_a_new_connection_replaces_only_one_that_has_stalled()
    {
        var open = Enumerable.Range(0, 30).Select(_ => _account.TryOpen(_ => { })).OfType<ConnectionMemory>().ToList();
        open.Count.ShouldBe(19, "connections may use three quarters");
        Rent(open[0], 10);
        _account.TryOpen(_ => { }).ShouldBeNull();

        _time.Advance(StalledClientTracker.Grace);

        _account.TryOpen(_ => { }).ShouldNotBeNull();
        _budget.ReservedBytes.ShouldBe(19 * ConnectionBytes);
    }

    [Fact]
    public void Buffers_that_a_call_has_reserved_are_not_charged_again()
    {
        using var connection = _account.TryOpen(_ => { })!;
        var call = new DefaultHttpContext();
        call.Features.Set<IMemoryPoolFeature>(connection);

        using var exemption = ConnectionMemory.Exempt(call, 500 * ConnectionMemory.BlockBytes);
        Rent(connection, 500);

        _budget.ReservedBytes.ShouldBe(ConnectionBytes);
    }

    [Theory]
    [InlineData(0, ConnectionMemory.BlockBytes)]
    [InlineData(2048, SlowClientGuard.LargeBlockBytes)]
    public void A_long_write_gets_large_buffers_only_on_a_fast_connection(int movedBlocks, int expectedBytes)
    {
        using var connection = new ConnectionBudget(new MemoryBudget(limitBytes: 1 << 30), ConnectionBytes, _time).TryOpen(_ => { })!;
        _time.Advance(TimeSpan.FromSeconds(1));
        for (var i = 0; i < movedBlocks; i++) connection.Rent().Dispose();
        var pipe = new Pipe(new(connection));
        var output = new BulkOutput(new Transport(pipe.Reader, pipe.Writer), connection);

        output.GetMemory().Length.ShouldBe(ConnectionMemory.BlockBytes);
        output.Advance(ConnectionMemory.BlockBytes);

        output.GetMemory().Length.ShouldBe(expectedBytes);
    }

    private static List<IMemoryOwner<byte>> Rent(ConnectionMemory connection, int count) =>
        [.. Enumerable.Range(0, count).Select(_ => connection.Rent())];

    private sealed record Transport(PipeReader Input, PipeWriter Output) : IDuplexPipe;
}
