using System.Collections.Immutable;
using ActorQuorum.Scheduling;
using ActorQuorum.Stores;

namespace ActorQuorum.Copies;

/// <summary>An immutable snapshot of a <see cref="LocalCopy"/>: its keys at one revision, and whether they are up to date.</summary>
public sealed class LocalCopyState
{
    internal LocalCopyState(ImmutableSortedDictionary<Bytes, StoreEntry> entries, long revision)
    {
        Sorted = entries;
        Revision = revision;
    }

    /// <summary>The entries in ascending key order. Consecutive states share this object if no key has changed between them.</summary>
    public IReadOnlyDictionary<Bytes, StoreEntry> Entries => Sorted;

    /// <summary>A revision at which the store had exactly these keys, or 0 before the first read.</summary>
    public long Revision { get; }

    /// <summary>
    /// Whether the copy is receiving changes from a node that has a leader, in which case it is usually milliseconds behind.
    /// </summary>
    /// <remarks>
    /// This becomes false within 6 seconds when the node hangs or stops applying changes, and within 4 seconds when this process is paused
    /// or its thread pool is blocked. If a response takes longer than 2 seconds while the keys are loaded, they are loaded again. The
    /// second result counts as current however slow it was, so on a slow link the copy can be behind until its watch has caught up.
    /// </remarks>
    public bool IsCurrent => StaleSince is null;

    /// <summary>
    /// When the copy noticed that it had stopped receiving changes, or when it was created if it has not loaded yet. Null while it is
    /// current.
    /// </summary>
    public DateTimeOffset? StaleSince { get; internal init; }

    /// <summary>The error of the last attempt to read or watch the keys, or null.</summary>
    public Exception? Problem { get; internal init; }

    internal ImmutableSortedDictionary<Bytes, StoreEntry> Sorted { get; }

    /// <summary>Completes when the copy has a newer state, or is disposed.</summary>
    internal TaskCompletionSource Replaced { get; } = new(Scheduler.ContinueLater);
}
