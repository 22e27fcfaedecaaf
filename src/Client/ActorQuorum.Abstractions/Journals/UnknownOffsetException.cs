using System.Globalization;

namespace ActorQuorum;

/// <summary>
/// Thrown when a query starts from an offset that its journal never issued or that a restore has invalidated, or when it reaches a repair
/// of a persistence ID whose events it may already have returned.
/// </summary>
public sealed class UnknownOffsetException : Exception
{
    internal UnknownOffsetException(string message, long offset, long resumeOffset)
        : base(message)
    {
        Offset = offset;
        ResumeOffset = resumeOffset;
        ResumeText = resumeOffset > 0 ? resumeOffset.ToString(CultureInfo.InvariantCulture) : null;
    }

    /// <summary>The offset that the journal rejected.</summary>
    public long Offset { get; }

    /// <summary>
    /// The last offset before the events that the restore lost, or 0 if it is not known. A query from this offset returns all events that
    /// were written since the restore.
    /// </summary>
    public long ResumeOffset { get; }

    /// <summary><see cref="ResumeOffset"/> as text for <c>JournalOffset.Parse</c>, or null if it is not known.</summary>
    /// <remarks>
    /// When a journal has several clusters, only this text identifies the position to resume from. It is set only for a query that fails as
    /// it starts, so if a running query fails, first restart it from your stored offset.
    /// </remarks>
    public string? ResumeText { get; internal init; }

    /// <summary>
    /// Whether the offset lies before all of the cluster's events, as it does after restoring a backup that contained no events.
    /// </summary>
    internal bool PrecedesAllEvents { get; init; }

    /// <summary>Whether the offset is valid, but a repair after it would repeat events.</summary>
    internal bool IsRepair { get; init; }

    /// <summary>In a journal on several clusters, the number of the cluster that rejected its component of the offset.</summary>
    internal int Cluster { get; init; }
}
