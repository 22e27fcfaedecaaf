using ActorQuorum.Platform.Files;
using ActorQuorum.StateMachine.Views;

namespace ActorQuorum.Replicas;

/// <summary>The state that the StorageActor and its disk thread publish. Others read it through the <see cref="ReplicaView"/>.</summary>
internal sealed class WritableStorageStatus(PublishedState initialState)
{
    private volatile PublishedState _state = initialState;

    public event Action? StatePublished;

    /// <summary>The state machine. It is published before a result is reported or a watch is woken.</summary>
    public PublishedState State
    {
        get => _state;
        set
        {
            _state = value;
            StatePublished?.Invoke();
        }
    }

    public volatile DiskSpace DiskSpace;

    public long LogSizeBytes { get; set; }

    public SlowWriteDetector RecentWrites { get; } = new();

    /// <summary>Whether the node is waiting for the snapshot that replaces its diverged state.</summary>
    public bool NeedsReplacementState { get; set; }
}
