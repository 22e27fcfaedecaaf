using ActorQuorum.Durability.Snapshots;
using ActorQuorum.Etcd;

namespace ActorQuorum.DataDirectories.Live;

/// <summary>
/// Tracks how far a starting node has got in loading its log and snapshot, so that it can report its progress during a long start. This
/// class is thread-safe.
/// </summary>
internal sealed class OpeningProgress(string node)
{
    private readonly Lock _gate = new();
    private ISnapshotSource? _snapshot;
    private long _snapshotBytes;

    /// <summary>Whether the node is reading its log or its snapshot.</summary>
    public volatile bool IsReading;

    /// <summary>Returns a restore that reports its progress to this object.</summary>
    public IStateRestore Observe(IStateRestore restore) => new ObservedRestore(this, restore);

    public string Describe()
    {
        lock (_gate)
        {
            var step = _snapshot is null
                ? IsReading ? "it is reading its log" : "it is opening its ports"
                : $"it has loaded {100 - (100 * _snapshot.MaxRemainingBytes / _snapshotBytes)}% of its snapshot "
                    + $"({_snapshotBytes >> 20} MiB)";
            return $"{node}{EtcdErrors.Starting}{step}.";
        }
    }

    private void SetSnapshot(ISnapshotSource? source)
    {
        lock (_gate) (_snapshot, _snapshotBytes) = (source, Math.Max(1, source?.MaxRemainingBytes ?? 0));
    }

    private sealed class ObservedRestore(OpeningProgress progress, IStateRestore restore) : IStateRestore
    {
        public void Read(ISnapshotSource source)
        {
            progress.SetSnapshot(source);
            try
            {
                restore.Read(source);
            }
            finally
            {
                progress.SetSnapshot(null);
            }
        }

        public void Install() => restore.Install();

        public void Release() => restore.Release();
    }
}
