using System.Collections.Immutable;
using System.Globalization;
using ActorQuorum.JournalFormats;

namespace ActorQuorum.Journals;

/// <summary>
/// The offset of a query over a journal that spans several clusters: a vector with one offset per cluster. Its text is
/// <c>FIRST-LAST:MOVES:OFFSET,OFFSET</c>, or a plain number for a journal on one cluster.
/// </summary>
/// <remarks>
/// Persistence IDs are hashed into slices, and each slice belongs to one cluster. A move reassigns slices to another cluster, after their
/// source cluster has stopped accepting writes for them. The stored events stay in the source.
/// </remarks>
/// <param name="Slices">The slices that the query reads. The offsets are not valid for other slices.</param>
/// <param name="PassedMoves">
/// How many of the journal's moves the query has passed. A move is passed once the query has returned all events that the moved slices left
/// in the source cluster.
/// </param>
/// <param name="Offsets">The last returned offset of each cluster, by cluster number. A missing element means zero.</param>
internal sealed record JournalPosition(SliceRange Slices, int PassedMoves, ImmutableArray<long> Offsets)
{
    public static JournalPosition Start { get; } = After(0);

    /// <summary>Converts a plain offset, issued while the journal had only one cluster, to a position.</summary>
    public static JournalPosition After(long offset) => new(SliceRange.All, 0, [offset]);

    /// <summary>Parses the text of a position, or returns null if it is invalid.</summary>
    public static JournalPosition? Parse(string text)
    {
        if (ParseNumber(text) is { } offset) return After(offset);
        if (text.Split(':', 4) is not [var range, var moves, var list] || range.Split('-', 3) is not [var from, var to]) return null;
        if (ParseNumber(from) is not { } first || ParseNumber(to) is not { } last || first > last || last >= SliceRange.Count) return null;
        if (ParseNumber(moves) is not { } passed || passed > int.MaxValue) return null;
        var offsets = Array.ConvertAll(list.Split(',', JournalMap.MaxClusters), ParseNumber);
        return offsets.Contains(null) ? null : new(new((int)first, (int)last), (int)passed, [.. offsets.OfType<long>()]);
    }

    public long GetOffset(int cluster) => Offsets.ElementAtOrDefault(cluster);

    public JournalPosition With(int cluster, long offset)
    {
        var padded = cluster < Offsets.Length ? Offsets : Offsets.AddRange(new long[cluster + 1 - Offsets.Length]);
        return this with { Offsets = padded.SetItem(cluster, offset) };
    }

    /// <summary>Narrows the position to a subrange of its slices.</summary>
    /// <exception cref="ArgumentException">
    /// <paramref name="slices"/> is not within <see cref="Slices"/>, so resuming would skip events.
    /// </exception>
    public JournalPosition For(SliceRange slices) => Slices.Contains(slices.First) && Slices.Contains(slices.Last)
        ? this with { Slices = slices }
        : throw new ArgumentException(
            $"The offset comes from a query of the slices {Slices}, so a query of {slices} would miss events. "
            + "Query the same slices or a part of them, or start again without an offset.");

    public override string ToString() => FormattableString.Invariant($"{Slices}:{PassedMoves}:{string.Join(',', Offsets)}");

    private static long? ParseNumber(string text) =>
        long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var number) ? number : null;
}
