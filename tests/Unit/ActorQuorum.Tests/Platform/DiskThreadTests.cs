using System.Collections.Concurrent;
using ActorQuorum.Platform.Threads;

namespace ActorQuorum.Tests.Platform;

public sealed class DiskThreadTests : IDisposable
{
    private readonly ActorLifetime _lifetime = new();
    private readonly ConcurrentQueue<string> _steps = [];
    private readonly DiskThread _disk;

    public DiskThreadTests() => _disk = new(_lifetime, "disk");

    public void Dispose() => _disk.Dispose();

    [Fact]
    public async Task A_batch_is_written_then_flushed_then_reported()
    {
        var done = new TaskCompletionSource();
        _disk.Run(() => _steps.Enqueue("write"), () => _steps.Enqueue("flush"), done.SetResult);
        await done.Task.InTime();
        _steps.ShouldBe(["write", "flush"]);
    }

    [Fact]
    public async Task A_failed_flush_stops_the_node_and_the_batch_never_completes()
    {
        _disk.Run(() => { }, () => throw new IOException("the disk was removed"), () => _steps.Enqueue("done"));
        (await Should.ThrowAsync<IOException>(() => _lifetime.Completion.InTime())).Message.ShouldBe("the disk was removed");
        _disk.Run(() => _steps.Enqueue("write"), () => { }, () => { });
        _disk.Dispose();
        _steps.ShouldBeEmpty();
    }

    [Fact]
    public async Task Disposal_waits_for_the_current_job()
    {
        var (started, release) = (new TaskCompletionSource(), new ManualResetEventSlim());
        _disk.Run(started.SetResult, release.Wait, () => _steps.Enqueue("done"));
        await started.Task.InTime();
        var disposal = Task.Run(_disk.Dispose);
        disposal.IsCompleted.ShouldBeFalse();
        release.Set();
        await disposal.InTime();
        _steps.ShouldBe(["done"]);
    }
}
