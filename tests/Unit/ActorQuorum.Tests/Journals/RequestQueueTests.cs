using System.Threading.Channels;
using ActorQuorum.Journals;
using ActorQuorum.Stores;

namespace ActorQuorum.Tests.Journals;

public sealed class RequestQueueTests : IStoreGateway
{
    private readonly RequestQueue _queue = new();
    private readonly Channel<(bool IsWrite, TaskCompletionSource<CommandResult> Answer)> _sent =
        Channel.CreateUnbounded<(bool, TaskCompletionSource<CommandResult>)>();

    [Fact]
    public async Task A_write_passes_a_burst_and_the_loss_of_the_quorum_ends_all_waits()
    {
        var reads = Enumerable.Range(0, 1000).Select(_ => _queue.Open(new(this), isUrgent: false).GetAsync("a")).ToList();
        _ = _queue.Open(new(this), isUrgent: true).PutAsync("a", "");
        _sent.Reader.Count.ShouldBe(RequestQueue.MaxRunning);
        using var stop = new CancellationTokenSource();
        var abandoned = _queue.Open(new(this), isUrgent: false).GetAsync("a", cancellationToken: stop.Token);
        await stop.CancelAsync();
        await Should.ThrowAsync<OperationCanceledException>(abandoned.InTime());

        var running = await _sent.Reader.ReadAllAsync().Take(RequestQueue.MaxRunning).ToListAsync();
        running[0].Answer.SetResult(new(0, null, 1, default));
        (await _sent.Reader.ReadAsync().AsTask().InTime()).IsWrite.ShouldBeTrue();

        running[1].Answer.SetException(new QuorumException(QuorumError.NoLeader, "no leader"));
        (await Should.ThrowAsync<QuorumException>(reads[^1].InTime())).Error.ShouldBe(QuorumError.NoLeader);
    }

    Task<CommandResult> IStoreGateway.ProposeAsync(StoreRequest command, CancellationToken cancellationToken) => Hold(true);

    Task<CommandResult> IStoreGateway.QueryAsync(
        StoreRequest query, Consistency consistency, CancellationToken cancellationToken) => Hold(false);

    IAsyncEnumerable<StoreChanges> IWatchSource.WatchAsync(StoreWatchRequest watch, CancellationToken cancellationToken) =>
        throw new NotSupportedException();

    private Task<CommandResult> Hold(bool isWrite)
    {
        var answer = new TaskCompletionSource<CommandResult>();
        _sent.Writer.TryWrite((isWrite, answer));
        return answer.Task;
    }
}
