using ActorQuorum.Commands;

namespace ActorQuorum;

/// <summary>
/// A range of consecutive slices. A slice is a hash partition of a journal, and each persistence ID belongs to one of 1,024 slices.
/// </summary>
public sealed record SliceRange
{
    /// <summary>The number of slices.</summary>
    public const int Count = Slices.Count;

    /// <summary>Creates a range that includes both ends.</summary>
    /// <param name="first">The first slice, from 0.</param>
    /// <param name="last">The last slice, up to 1,023.</param>
    public SliceRange(int first, int last)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(first);
        ArgumentOutOfRangeException.ThrowIfLessThan(last, first);
        ArgumentOutOfRangeException.ThrowIfGreaterThanOrEqual(last, Count);
        First = first;
        Last = last;
    }

    /// <summary>All slices.</summary>
    public static SliceRange All { get; } = new(0, Count - 1);

    /// <summary>The first slice.</summary>
    public int First { get; }

    /// <summary>The last slice.</summary>
    public int Last { get; }

    /// <summary>Divides all slices evenly among several workers, without overlap, and returns the share of one worker.</summary>
    /// <param name="worker">The worker's number, from 0.</param>
    /// <param name="workers">The number of workers, from 1 to 1,024.</param>
    /// <returns>The range.</returns>
    public static SliceRange ForWorker(int worker, int workers)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(worker);
        ArgumentOutOfRangeException.ThrowIfGreaterThanOrEqual(worker, workers);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(workers, Count);
        return new(worker * Count / workers, ((worker + 1) * Count / workers) - 1);
    }

    /// <summary>Returns the slice of a persistence ID: the first ten bits of the SHA-256 hash of its UTF-8 bytes.</summary>
    /// <param name="persistenceId">The persistence ID.</param>
    /// <returns>A number from 0 to 1,023. It is the same in every release.</returns>
    public static int GetSlice(string persistenceId)
    {
        ArgumentNullException.ThrowIfNull(persistenceId);
        return Slices.Of(KeyName.Of(persistenceId));
    }

    /// <summary>Determines whether the range contains a slice.</summary>
    /// <param name="slice">The slice.</param>
    /// <returns>True if the slice is in the range.</returns>
    public bool Contains(int slice) => slice >= First && slice <= Last;

    /// <summary>Returns the range as text, such as <c>0-255</c>.</summary>
    /// <returns>The text.</returns>
    public override string ToString() => FormattableString.Invariant($"{First}-{Last}");

    internal bool Contains(KeyName id) => this == All || Contains(Slices.Of(id));
}
