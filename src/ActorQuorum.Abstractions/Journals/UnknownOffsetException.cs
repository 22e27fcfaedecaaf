using System.Globalization;

namespace ActorQuorum;

/// <summary>A query was given an offset that its journal has not issued, or has lost in a restore.</summary>
public sealed class UnknownOffsetException : Exception
{
    internal UnknownOffsetException(string message, long offset, long resumeOffset)
        : base(message)
    {
        Offset = offset;
        ResumeOffset = resumeOffset;
        ResumeText = resumeOffset > 0 ? resumeOffset.ToString(CultureInfo.InvariantCulture) : null;
    }

    /// <summary>The offset.</summary>
    public long Offset { get; }

    /// <summary>
    /// The last offset before the lost events, or 0 if that is not known. A query from there returns all events since the restore.
    /// </summary>
    public long ResumeOffset { get; }

    /// <summary>
    /// <see cref="ResumeOffset"/> as text for <c>JournalOffset.Parse</c>, or null if it is not known. With several clusters, only this
    /// text can say where to resume, and only a query that fails at its start has one. So first start again from your stored offset.
    /// </summary>
    public string? ResumeText { get; internal init; }

    /// <summary>Whether the cluster has only later events, as after the restore of a backup that had none.</summary>
    internal bool PrecedesAllEvents { get; init; }

    /// <summary>The number of the cluster that lacks its part of the offset.</summary>
    internal int Cluster { get; init; }
}
