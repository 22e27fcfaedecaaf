using System.Collections.Immutable;
using System.Globalization;
using ActorQuorum.StateMachine.Appends;

namespace ActorQuorum.Journals;

/// <summary>Where an index query resumes. Its text is <c>FIRST-LAST:MOVES:OFFSET,OFFSET</c>, or the offset of one cluster alone.</summary>
/// <param name="Slices">The slices that the query has read. The offsets say nothing about the others.</param>
/// <param name="PassedMoves">The query has returned all events that the sources of this many moves had before their seals.</param>
/// <param name="Offsets">The last returned offset of each cluster. It is zero for those that are missing.</param>
internal sealed record JournalPosition(SliceRange Slices, int PassedMoves, ImmutableArray<long> Offsets)
{
    public static JournalPosition Start { get; } = After(0);

    /// <summary>Returns the position of an offset from the time of one cluster.</summary>
    public static JournalPosition After(long offset) => new(SliceRange.All, 0, [offset]);

    /// <summary>Returns null if the text is no position.</summary>
    public static JournalPosition? Parse(string text)
    {
        if (ParseNumber(text) is { } offset) return After(offset);
        if (text.Split(':', 4) is not [var range, var moves, var list] || range.Split('-', 3) is not [var from, var to]) return null;
        if (ParseNumber(from) is not { } first || ParseNumber(to) is not { } last || first > last || last >= SliceRange.Count) return null;
        if (ParseNumber(moves) is not (<= int.MaxValue and var passed)) return null;
        var offsets = Array.ConvertAll(list.Split(',', JournalMap.MaxClusters), ParseNumber);
        return offsets.Contains(null) ? null : new(new((int)first, (int)last), (int)passed, [.. offsets.OfType<long>()]);
    }

    public long GetOffset(int cluster) => Offsets.ElementAtOrDefault(cluster);

    public JournalPosition With(int cluster, long offset)
    {
        var padded = cluster < Offsets.Length ? Offsets : Offsets.AddRange(new long[cluster + 1 - Offsets.Length]);
        return this with { Offsets = padded.SetItem(cluster, offset) };
    }

    /// <summary>Returns the same position for a part of its slices.</summary>
    /// <exception cref="ArgumentException">The position has passed over events of these slices.</exception>
    public JournalPosition For(SliceRange slices) => Slices.Contains(slices.First) && Slices.Contains(slices.Last)
        ? this with { Slices = slices }
        : throw new ArgumentException(
            $"The offset comes from a query of the slices {Slices}, so a query of {slices} would miss events. "
            + "Query the same slices or a part of them, or start again without an offset.");

    public override string ToString() => FormattableString.Invariant($"{Slices}:{PassedMoves}:{string.Join(',', Offsets)}");

    private static long? ParseNumber(string text) =>
        long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var number) ? number : null;
}
