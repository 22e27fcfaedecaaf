using ActorQuorum.Actors.Processors;
using ActorQuorum.Platform.LocalFiles;

namespace ActorQuorum.Tests.Node;

[Trait("Length", "medium")]
public sealed class StoppedHandlerTests
{
    [Fact]
    public async Task A_handler_that_outlasts_a_clean_stop_does_not_count_as_a_crash()
    {
        await using var cluster = new DiskCluster(1);
        var begun = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var released = new TaskCompletionSource<Bytes>();
        var node = await cluster.StartAsync("n1", builder => builder.AddProcessor("slow", (_, _) => Block()));
        _ = node.Store.EnqueueAsync("slow");
        await begun.Task.InTime();

        await cluster.StopAsync("n1");
        using var note = new HandlerCrashMarker(new LocalFileSystem(), cluster.Options("n1").DataDirectory);
        released.SetResult(default);

        note.FatalCalls.Length.ShouldBe(0);

        Bytes Block()
        {
            begun.TrySetResult();
            return released.Task.Result;
        }
    }
}
