using ActorQuorum.Configuration;
using ActorQuorum.Durability.Snapshots;
using ActorQuorum.Durability.Values;
using ActorQuorum.Platform.Files;
using ActorQuorum.Platform.Threads;
using ActorQuorum.Replicas;
using Akka.Actor;

namespace ActorQuorum.Actors.Shared;

/// <summary>
/// The job queue through which the <see cref="MaintenanceActor"/> does its blocking file I/O. Jobs run one at a time on a dedicated thread,
/// separate from the write-ahead log's thread, and their continuations run in the actor. The class also holds the node's snapshot files.
/// </summary>
/// <param name="host">The environment of the node's actors.</param>
/// <param name="replica">Provides the cluster ID.</param>
/// <param name="storageOptions">The settings of the files.</param>
/// <param name="snapshotFiles">Null if the node does not persist snapshots.</param>
/// <param name="isNewestNeeded">Whether a transfer or an export is waiting for the newest snapshot.</param>
internal sealed class MaintenanceDiskQueue(
    ActorHost host, ReplicaView replica, StorageOptions storageOptions, SnapshotFiles? snapshotFiles, Func<bool> isNewestNeeded)
{
    /// <summary>The number of bytes that one job handles. This bounds how long other jobs have to wait.</summary>
    public const int PieceBytes = 1 << 20;

    /// <summary>The number of bytes between two flushes. This keeps each flush short, so the log's flush does not wait long.</summary>
    public const int FlushBytes = 4 << 20;

    private readonly IDiskThread _thread = host.StartDiskThread("snapshot-disk");
    private readonly Queue<(Action Write, Action Flush, Action Then)> _waiting = new();
    private Action? _then;

    /// <summary>A node without a disk creates each snapshot on demand, in memory.</summary>
    public SnapshotFiles Snapshots { get; } = snapshotFiles ?? new(new MemoryFiles(), "snapshots", replica.ClusterId);

    /// <summary>
    /// Queues a job that runs <paramref name="write"/> and <paramref name="flush"/> on the disk thread, and afterwards
    /// <paramref name="then"/> in the actor.
    /// </summary>
    public void Run(Action write, Action flush, Action then)
    {
        _waiting.Enqueue((write, flush, then));
        StartNext();
    }

    public void Run(Action work, Action? then = null) => Run(work, static () => { }, then ?? (static () => { }));

    /// <summary>Runs work that can fail on a full disk or an unreadable value, and passes that failure or null on.</summary>
    public void TryRun(Action work, Action<IOException?> then)
    {
        IOException? failure = null;
        Run(
            () =>
            {
                try
                {
                    work();
                }
                catch (IOException e) when (e is DiskFullException or ValueUnavailableException)
                {
                    failure = e;
                }
            },
            () => then(failure));
    }

    public void OnJobCompleted()
    {
        var then = _then;
        _then = null;
        then?.Invoke();
        StartNext();
    }

    /// <summary>
    /// Returns whether this many bytes can be written without using the space reserved for the log. Call it only inside a job.
    /// </summary>
    public bool HasFreeSpace(long bytes) => LeavesFree(bytes, storageOptions.ReserveBytes);

    public bool LeavesFree(long bytes, long reserveBytes) => Snapshots.Files.GetFreeBytes(Snapshots.Directory) - bytes >= reserveBytes;

    public string DescribeDiskFull(string path) =>
        $"the disk has no free space for {path}, because {storageOptions.ReserveBytes} bytes are reserved for the log; "
        + "free some space";

    /// <summary>Deletes unused older snapshots. A node without a disk also deletes the newest one.</summary>
    public void CleanUp()
    {
        if (snapshotFiles is null && !isNewestNeeded()) Snapshots.DeleteNewest();
        Run(Snapshots.DeleteOlder);
    }

    private void StartNext()
    {
        if (_then is not null || !_waiting.TryDequeue(out var job)) return;
        _then = job.Then;
        _thread.Run(job.Write, job.Flush, () => host.Maintenance.Tell(MaintenanceJobCompleted.Instance));
    }
}
