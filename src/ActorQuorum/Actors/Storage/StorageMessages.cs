using System.Collections.Immutable;
using ActorQuorum.Core.Raft.Log;
using ActorQuorum.KeyValues;

namespace ActorQuorum.Actors.Storage;

internal abstract record StorageMessage;

internal sealed record PersistWork(PersistRequest Persist) : StorageMessage;

/// <summary>Committed entries to apply, in log order. <c>AwaitedIndexes</c> lists the entries that a caller is waiting for.</summary>
internal sealed record ApplyWork(ImmutableArray<Entry> Entries, IReadOnlySet<long> AwaitedIndexes) : StorageMessage;

internal sealed record BackgroundWorkDone(TimeSpan StartedAt) : StorageMessage;

internal sealed record ApplyMore : StorageMessage
{
    public static ApplyMore Instance { get; } = new();
}

internal sealed record ViewRequest(long Index, ImmutableArray<long> RequestIds) : StorageMessage;

/// <summary>A snapshot was written or abandoned.</summary>
internal sealed record SnapshotEnded(TimeSpan Duration) : StorageMessage;

internal sealed record SnapshotRequested : StorageMessage
{
    public static SnapshotRequested Instance { get; } = new();
}

/// <summary>A leader's snapshot is durable and replaces this node's state.</summary>
internal sealed record InstallState(IStateRestore Restore, SnapshotMetadata Metadata) : StorageMessage;

/// <summary>The disk thread has written and flushed its batch.</summary>
internal sealed record BatchDurable : StorageMessage
{
    public static BatchDurable Instance { get; } = new();
}

/// <summary>Writes a flush mark, which records that the last batch was flushed. Sent when the log has been idle for a while.</summary>
internal sealed record MarkLog : StorageMessage
{
    public static MarkLog Instance { get; } = new();
}

/// <summary>The disk thread has written and flushed the mark.</summary>
internal sealed record LogMarked : StorageMessage
{
    public static LogMarked Instance { get; } = new();
}

/// <summary>Rechecks the free space and frees memory if possible. Sent while writes are refused for lack of space.</summary>
internal sealed record CheckSpace : StorageMessage
{
    public static CheckSpace Instance { get; } = new();
}

internal sealed record MeasureSpace : StorageMessage
{
    public static MeasureSpace Instance { get; } = new();
}

/// <summary>Writes the pending batch and closes the log cleanly.</summary>
internal sealed record StopStorage(Action Stopped) : StorageMessage;

internal sealed record LogClosed : StorageMessage
{
    public static LogClosed Instance { get; } = new();
}
