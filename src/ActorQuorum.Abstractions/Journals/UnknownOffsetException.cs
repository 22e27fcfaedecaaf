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
    /// text can say where to resume.
    /// </summary>
    public string? ResumeText { get; internal init; }
}
