namespace ActorQuorum.Benchmarks.Scale.Cases;

/// <summary>The election service through the JSON gateway, with the cases that <see cref="LockCases"/> runs over gRPC.</summary>
internal static class ElectionCases
{
    public static ScaleCase[] All { get; } = [OverJson("election-campaign"), OverJson("election-observe")];

    private static ScaleCase OverJson(string name) => LockCases.All.Single(known => known.Name == name) with { Interfaces = Via.Json };
}
