using ActorQuorum.Platform.Files;

namespace ActorQuorum.Durability.Snapshots;

internal interface IStateRestore
{
    /// <summary>Reads the whole state, on any thread. This does not change the state machine.</summary>
    /// <exception cref="SnapshotDamagedException">The snapshot does not contain a valid state.</exception>
    void Read(ISnapshotSource source);

    /// <summary>Replaces the current state with the restored state. Call this method only between commands.</summary>
    void Install();

    /// <summary>
    /// Lets the value files of the restored state be reclaimed. Call this method once that state is published, or will not be installed.
    /// </summary>
    void Release()
    {
    }
}
