using System.Collections.Immutable;
using ActorQuorum.Scheduling;
using ActorQuorum.Stores;

namespace ActorQuorum.Copies;

/// <summary>The keys of a <see cref="LocalCopy"/> at one revision, and how fresh they are. It never changes.</summary>
public sealed class LocalCopyState
{
    internal LocalCopyState(ImmutableSortedDictionary<Bytes, StoreEntry> entries, long revision)
    {
        Sorted = entries;
        Revision = revision;
    }

    /// <summary>The keys in ascending order. The next state has the same object if no key has changed.</summary>
    public IReadOnlyDictionary<Bytes, StoreEntry> Entries => Sorted;

    /// <summary>A revision at which the store had exactly these keys, or 0 before the first read.</summary>
    public long Revision { get; }

    /// <summary>Whether the copy gets the changes from a node that has a leader. It is then usually milliseconds behind.</summary>
    public bool IsCurrent => StaleSince is null;

    /// <summary>When the copy noticed that it no longer gets the changes, or when it was created. Null while it is current.</summary>
    public DateTimeOffset? StaleSince { get; internal init; }

    /// <summary>Why the last attempt to read or watch the keys has failed, or null.</summary>
    public Exception? Problem { get; internal init; }

    internal ImmutableSortedDictionary<Bytes, StoreEntry> Sorted { get; }

    /// <summary>Completes when the copy has a newer state, or is disposed.</summary>
    internal TaskCompletionSource Replaced { get; } = new(Scheduler.ContinueLater);
}
