using ActorQuorum.Actors.Startup;
using ActorQuorum.Hosting;
using Akka.Actor;

namespace ActorQuorum.Actors.Snapshots;

/// <summary>
/// Runs snapshot I/O sequentially on a dedicated thread, so that log flushes never queue behind it. Continuations run in the
/// SnapshotActor.
/// </summary>
internal sealed class SnapshotDiskQueue(IDiskThread disk, NodeContext context)
{
    private readonly Queue<(Action Write, Action Flush, Action Then)> _waiting = new();
    private Action? _then;

    /// <summary>Writes, then flushes, then calls <paramref name="then"/> in the actor.</summary>
    public void Run(Action write, Action flush, Action then)
    {
        _waiting.Enqueue((write, flush, then));
        StartNext();
    }

    public void Run(Action work, Action then) => Run(work, static () => { }, then);

    public void OnJobCompleted()
    {
        var then = _then;
        _then = null;
        then?.Invoke();
        StartNext();
    }

    private void StartNext()
    {
        if (_then is not null || !_waiting.TryDequeue(out var job)) return;
        _then = job.Then;
        disk.Run(job.Write, job.Flush, () => context.Snapshots.Tell(SnapshotDiskDone.Instance));
    }
}
