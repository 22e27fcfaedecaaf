using System.Globalization;

namespace ActorQuorum.Tests.Support;

/// <summary>The seeds of the tests that move or compare data. <c>build.ps1 prove</c> sets the variable, as in <c>1..100</c>.</summary>
internal static class MoveSeeds
{
    public static TheoryData<int> All
    {
        get
        {
            var range = Environment.GetEnvironmentVariable("MOVE_SEEDS") ?? "1..2";
            var ends = Array.ConvertAll(range.Split(".."), end => int.Parse(end, CultureInfo.InvariantCulture));
            return [.. Enumerable.Range(ends[0], ends[^1] - ends[0] + 1)];
        }
    }
}
