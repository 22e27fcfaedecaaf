using ActorQuorum.Journals;
using Akka.Persistence.Query;

namespace ActorQuorum.AkkaHosting;

/// <summary>
/// The offset of a journal query that spans several clusters, or that is limited to some slices (hash partitions of the persistence IDs).
/// Other queries return Akka's <c>Sequence</c> offsets. To store an offset of either type, call <c>ToString</c>, and read the text back
/// with <see cref="Parse"/>.
/// </summary>
#pragma warning disable CA1036 // Akka's offsets have no operators.
public sealed class JournalOffset : Offset
#pragma warning restore CA1036
{
    /// <summary>Creates an offset from its text. Serializers use this constructor.</summary>
    /// <param name="text">The text.</param>
    /// <exception cref="FormatException">The text is not an offset of an ActorQuorum journal.</exception>
    public JournalOffset(string text)
        : this(ParsePosition(text))
    {
    }

    internal JournalOffset(JournalPosition position) => Position = position;

    /// <summary>The offset as text, such as <c>0-1023:1:451903,451977</c>. Each cluster adds up to 20 characters.</summary>
    public string Text => Position.ToString();

    internal JournalPosition Position { get; }

    /// <summary>Parses any offset that a query of this journal has returned, including the plain numbers of a single cluster.</summary>
    /// <param name="text">The text. Null or an empty string means the start of the journal.</param>
    /// <returns>The offset for a query.</returns>
    /// <exception cref="FormatException">The text is not an offset of an ActorQuorum journal.</exception>
    public static Offset Parse(string? text)
    {
        if (string.IsNullOrWhiteSpace(text)) return NoOffset();
        var position = ParsePosition(text);
        return text.Contains(':') ? new JournalOffset(position) : Sequence(position.GetOffset(0));
    }

    /// <summary>
    /// Compares two offsets of one query. The other offset can be a <c>Sequence</c> from when the journal had a single cluster.
    /// </summary>
    /// <param name="other">The other offset.</param>
    /// <returns>A positive number if this offset is later, 0 for the same event, and otherwise a negative number.</returns>
    public override int CompareTo(Offset? other)
    {
        var position = other switch
        {
            null or Akka.Persistence.Query.NoOffset => JournalPosition.Start,
            Sequence sequence => JournalPosition.After(sequence.Value),
            JournalOffset offset => offset.Position,
            _ => throw new InvalidOperationException($"Cannot compare an offset of this journal to a {other.GetType()}."),
        };
        return Enumerable.Range(0, Math.Max(Position.Offsets.Length, position.Offsets.Length))
            .Select(cluster => Position.GetOffset(cluster).CompareTo(position.GetOffset(cluster)))
            .FirstOrDefault(order => order != 0);
    }

    /// <inheritdoc/>
    public override bool Equals(object? obj) => obj is JournalOffset other && Text == other.Text;

    /// <inheritdoc/>
    public override int GetHashCode() => Text.GetHashCode(StringComparison.Ordinal);

    /// <summary>Returns <see cref="Text"/>.</summary>
    /// <returns>The text.</returns>
    public override string ToString() => Text;

    private static JournalPosition ParsePosition(string text)
    {
        ArgumentNullException.ThrowIfNull(text);
        return JournalPosition.Parse(text.Trim()) ?? throw new FormatException(
            $"'{text[..Math.Min(text.Length, 100)]}' is not an offset of an ActorQuorum journal. Store what Offset.ToString() returns.");
    }
}
