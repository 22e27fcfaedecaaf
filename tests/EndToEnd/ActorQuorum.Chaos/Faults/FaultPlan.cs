using ActorQuorum.Chaos.Member;

namespace ActorQuorum.Chaos.Faults;

/// <summary>Chooses faults. The same seed gives the same faults, but the processes' timing differs between runs.</summary>
internal sealed class FaultPlan(int seed)
{
    public const int MaxSeconds = 90;

    // Every way to split five members. Two sides are the most common case, so they are listed more often.
    private static readonly int[][] s_shapes =
        [[3, 2], [3, 2], [3, 2], [3, 2], [4, 1], [4, 1], [4, 1], [3, 1, 1], [2, 2, 1], [2, 1, 1, 1], [1, 1, 1, 1, 1]];

    private readonly Random _random = new(seed);

    public Fault[] CreateLong(int count) => [.. Enumerable.Range(0, count).Select(_ => Next())];

    /// <summary>Returns the two faults that a plain lease does not survive.</summary>
    public Fault[] CreateShort() =>
    [
        new(FaultKind.QuorumLossAfterDecision, 12) { ClusterCuts = Split([3, 2]), WaitsForEffect = true },
        new(FaultKind.Pause, 12) { PausedJob = Jobs.QuorumSingleton, WaitsForEffect = true },
    ];

    private Fault Next()
    {
        var cuts = Split(Pick(s_shapes));
        var seconds = NextSeconds(longPercent: 12);
        return _random.Next(100) switch
        {
            < 15 => new(FaultKind.SamePartition, seconds) { ClusterCuts = cuts, QuorumCuts = cuts },
            < 27 => new(FaultKind.DifferentPartitions, seconds) { ClusterCuts = cuts, QuorumCuts = Split(Pick(s_shapes)) },
            < 36 => new(FaultKind.ClusterPartition, seconds) { ClusterCuts = cuts },
            < 44 => new(FaultKind.QuorumPartition, seconds) { QuorumCuts = cuts },
            < 53 => BreakLinks(seconds),
            < 65 => new(FaultKind.QuorumLossAfterDecision, Math.Max(seconds, 22)) { ClusterCuts = cuts },
            _ => new(FaultKind.Pause, NextSeconds(longPercent: 35))
            {
                PausedMembers = Shuffle(Fault.Members)[..Pick([0, 0, 0, 1, 1, 2])],
                PausedJob = Pick([Jobs.QuorumSingleton, Jobs.ClusterSingleton, Pick(Jobs.Entities)]),
            },
        };
    }

    /// <summary>Most faults end near the resolver's decision. The long ones end after the winner has released its lease.</summary>
    private int NextSeconds(int longPercent)
    {
        if (_random.Next(100) < longPercent) return _random.Next(3) == 0 ? MaxSeconds : _random.Next(55, 75);
        return _random.Next(5) == 0 ? _random.Next(1, 8) : _random.Next(8, 23);
    }

    private Fault BreakLinks(int seconds)
    {
        var cuts = Shuffle(Link.All)[.._random.Next(1, 6)];
        return new(FaultKind.BrokenLinks, seconds) { ClusterCuts = cuts, QuorumCuts = cuts };
    }

    private Link[] Split(int[] shape)
    {
        var sides = Shuffle(shape.SelectMany((size, side) => Enumerable.Repeat(side, size)));
        return [.. Link.All.Where(link => sides[link.Low - 1] != sides[link.High - 1])];
    }

    private T Pick<T>(IReadOnlyList<T> choices) => choices[_random.Next(choices.Count)];

    private T[] Shuffle<T>(IEnumerable<T> items)
    {
        var shuffled = items.ToArray();
        _random.Shuffle(shuffled);
        return shuffled;
    }
}
