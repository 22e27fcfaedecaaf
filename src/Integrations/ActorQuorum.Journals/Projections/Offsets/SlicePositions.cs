namespace ActorQuorum.Journals.Projections;

/// <summary>Operations on a list of positions for consecutive ranges of slices, which is how a projection stores its progress.</summary>
internal static class SlicePositions
{
    extension(List<JournalPosition> positions)
    {
        public bool HasProgress => positions.Exists(position => position.Offsets.Any(offset => offset != 0));

        /// <summary>Whether the positions cover each slice once.</summary>
        public bool CoverAllSlices => positions.Select(position => position.Slices.First).Append(SliceRange.Count)
            .SequenceEqual(positions.Select(position => position.Slices.Last + 1).Prepend(0));

        public IEnumerable<int> ClusterIndexes => Enumerable.Range(0, positions.Max(position => position.Offsets.Length));

        /// <summary>The latest position from which a query returns all unhandled events.</summary>
        public JournalPosition Start => new(
            new(positions[0].Slices.First, positions[^1].Slices.Last), positions.Min(position => position.PassedMoves),
            [.. positions.ClusterIndexes.Select(clusterIndex => positions.Min(position => position.GetOffset(clusterIndex)))]);

        /// <summary>Whether the position of the event's slice is at or after the event.</summary>
        public bool HavePassed(FoundEvent found)
        {
            var position = positions is [var only] ? only : positions.At(SliceRange.GetSlice(found.PersistenceId));
            return found.Offset <= position.GetOffset(found.ClusterIndex);
        }

        public JournalPosition At(int slice) => positions.Find(position => position.Slices.Contains(slice))!;

        public List<JournalPosition> Restrict(int first, int last) =>
        [
            .. positions.Where(position => position.Slices.Last >= first && position.Slices.First <= last).Select(position =>
                position with { Slices = new(Math.Max(first, position.Slices.First), Math.Min(last, position.Slices.Last)) }),
        ];

        /// <summary>Returns each range of slices that both lists have, with the position of each list.</summary>
        public IEnumerable<(JournalPosition Own, JournalPosition Other)> Pair(List<JournalPosition> others) =>
            from own in positions
            from other in others.Restrict(own.Slices.First, own.Slices.Last)
            select (own with { Slices = other.Slices }, other);

        /// <summary>Raises the offsets of the consecutive slices that <paramref name="reached"/> has.</summary>
        public List<JournalPosition> RaiseTo(List<JournalPosition> reached) =>
        [
            .. positions.Restrict(0, reached[0].Slices.First - 1),
            .. positions.Pair(reached).Select(pair => pair.Own.RaiseTo(pair.Other)),
            .. positions.Restrict(reached[^1].Slices.Last + 1, SliceRange.Count),
        ];

        /// <summary>Joins adjacent positions that have the same offsets.</summary>
        public List<JournalPosition> Merge()
        {
            List<JournalPosition> merged = [];
            foreach (var position in positions)
            {
                if (merged is [.., var last] && positions.ClusterIndexes.All(index => last.GetOffset(index) == position.GetOffset(index)))
                    merged[^1] = new(
                        new(last.Slices.First, position.Slices.Last), Math.Min(last.PassedMoves, position.PassedMoves), last.Offsets);
                else merged.Add(position);
            }

            return merged;
        }
    }

    /// <summary>Returns the position with each offset raised to that of <paramref name="reached"/>.</summary>
    public static JournalPosition RaiseTo(this JournalPosition position, JournalPosition reached) => position with
    {
        PassedMoves = Math.Max(position.PassedMoves, reached.PassedMoves),
        Offsets =
        [
            .. Enumerable.Range(0, Math.Max(position.Offsets.Length, reached.Offsets.Length))
                .Select(clusterIndex => Math.Max(position.GetOffset(clusterIndex), reached.GetOffset(clusterIndex))),
        ],
    };
}
