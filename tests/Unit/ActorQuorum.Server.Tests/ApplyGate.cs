using ActorQuorum.Platform.Threads;
using ActorQuorum.Stores;

namespace ActorQuorum.Server.Tests;

/// <summary>Stops a node's state machine at a chosen entry, by blocking the worker thread that applies large deletes.</summary>
internal sealed class ApplyGate : IDisposable
{
    private readonly ManualResetEventSlim _opened = new();
    private readonly TaskCompletionSource _reached = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public Task Reached => _reached.Task;

    /// <summary>Writes the entry at which a node with this gate stops.</summary>
    public static async Task WriteEntryAsync(QuorumNode node)
    {
        await node.Store.CommitAsync(Enumerable.Range(0, 100).Aggregate(new StoreTransaction(), (puts, i) => puts.Put($"gate/{i}", "")));
        await node.Store.DeleteAsync(StoreRange.StartingWith("gate/"));
    }

    public void Install(QuorumBuilder builder) =>
        builder.DecorateThread = (name, thread) => name == "worker" ? new GatedThread(this, thread) : thread;

    public void Open() => _opened.Set();

    public void Dispose() => _opened.Dispose();

    private void Wait()
    {
        _reached.TrySetResult();
        _opened.Wait(Eventually.Deadline);
    }

    private sealed class GatedThread(ApplyGate gate, IDiskThread thread) : IDiskThread
    {
        public void Run(Action write, Action flush, Action done) => thread.Run(gate.Wait + write, flush, done);
    }
}
