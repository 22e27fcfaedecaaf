using System.Collections.Immutable;
using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Core.Raft.Messages;

namespace ActorQuorum.Durability.Wal;

/// <summary>
/// The persistent store of a node's Raft log and hard state, implemented by <see cref="WriteAheadLog"/> and, for nodes without a disk, by
/// <see cref="MemoryLog"/>. Use it from one thread at a time. After a failure, every write throws, because the operating system can drop
/// unwritten data when a flush fails.
/// </summary>
internal interface ILogStore : IDisposable
{
    long SizeBytes { get; }

    /// <summary>Writes a batch in order. It is durable after the next <see cref="Flush"/>.</summary>
    void Write(IReadOnlyList<PersistRequest> batch);

    /// <summary>
    /// Reads written entries: at least one, and about <paramref name="sizeBytes"/>. Returns none if the first one is no longer in the
    /// log. Any thread can call this.
    /// </summary>
    /// <exception cref="IOException">The first entry is corrupt or cannot be read.</exception>
    ImmutableArray<Entry> Read(int group, long from, long last, int sizeBytes);

    /// <summary>Makes everything written so far durable.</summary>
    void Flush();

    /// <summary>
    /// Records that all earlier writes were flushed, so that recovery does not mistake their corruption for a torn write. Does nothing if
    /// there have been no writes since the last marker. The marker itself is durable after the next <see cref="Flush"/>.
    /// </summary>
    void WriteSyncMark();

    /// <summary>
    /// Returns a job that deletes log segments covered by a durable snapshot, or null if there are none. The job can run on another thread
    /// while the log is written.
    /// </summary>
    Action? TakeTrimJob();

    /// <summary>Flushes the log and records a clean shutdown. Disposing without this call looks like a crash to recovery.</summary>
    void Close();
}
