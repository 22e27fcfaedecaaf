namespace ActorQuorum.Explorer.Searches;

/// <summary>The searches of CI, and those of <c>build.ps1 prove</c>. docs/internals/proof.md summarizes their bounds.</summary>
internal static class Suites
{
    // Each of these traces ends in a cluster whose leader is node 1, with no event under way.
    private const string One = "1+1: wait 9";
    private const string OneWithLearner = "1+1: wait 9; learner 1 2; wait 3";
    private const string GrownFromOne = "1+2: wait 9; add 1 23; wait 4";
    private const string Two = "2+0: wait 3; timeout 1; run";
    private const string TwoWithLearner = "2+1: wait 3; timeout 1; run; learner 1 3; wait 3";
    private const string Three = "3+0: wait 3; timeout 1; run";
    private const string ThreeWithLearner = "3+1: wait 3; timeout 1; run; learner 1 4; wait 3";
    private const string Four = "4+0: wait 3; timeout 1; run";
    private const string Five = "5+0: wait 3; timeout 1; run";

    /// <summary>Node 1 is cut off with two entries of its own, and still leads. Node 2 leads the next term.</summary>
    private const string Diverged =
        "3+0 SmallAppends: wait 3; timeout 1; run; snapshot 2; cut 1; write 1; write 1; run; timeout 2; run; write 2; run";

    /// <summary>Node 3 has lost its disk, and needs the leader's snapshot.</summary>
    private const string Compacted = "3+0: wait 3; timeout 1; run; write 1; run; snapshot 1; wipe 3; tick 1";

    private const int WalksPerSearch = 500;

    /// <summary>The exhaustive searches of CI, cheapest first.</summary>
    private static readonly ExhaustiveSearch[] s_small =
    [
        new(Two, "remove 1; read 1; delay 1"),
        new(GrownFromOne, "restore 1; timeout 1"),
        new(Three, "remove 1; crash 1"),
        new(One, "add 1; wait 2; restore 1; timeout 1"),
        new(Two, "remove 1; delay 1; restore 1"),
        new(Three, "cut 1; timeout 1; restore 1"),
        new(OneWithLearner, "write 1; move 1; timeout 1"),
        new(TwoWithLearner, "promote 1; delay 1; timeout 1"),
        new(Three, "transfer 1; write 1; read 1"),
        new(Diverged, "delay 1; offer 1"),
        new(Diverged, "crash 1; timeout 1"),
        new(Compacted, "delay 1; write 1; crash 1"),
    ];

    /// <summary>The further searches of <c>build.ps1 prove</c>. With the bound <c>deliver</c>, the events arrive in every order.</summary>
    private static readonly ExhaustiveSearch[] s_large =
    [
        new(Three, "cut 1; timeout 1; write 1; read 1"),
        new(Two, "remove 1; delay 1; restore 1; timeout 1"),
        new(OneWithLearner, "write 1; move 1; timeout 1; delay 1"),
        new(Three, "remove 1; delay 2; crash 1"),
        new(Three, "deliver; timeout 1"),
        new(Two, "deliver; remove 1; read 1; crash 1"),
        new(TwoWithLearner, "promote 1; wipe 1; tick 1"),
        new(ThreeWithLearner, "promote 1; crash 1; cut 1"),
        new(Four, "cut 1; timeout 1"),
        new(Five, "timeout 1; wipe 1"),
        new(Five, "timeout 1; restore 1"),
    ];

    /// <summary>Most walks are the same for every seed, so that CI keeps finding the bugs that they have once found.</summary>
    public static List<ISearch> GetShort(ulong seed) => [.. s_small, .. Walk(seed: 1, searches: 36), .. Walk(seed + 1, searches: 4)];

    public static List<ISearch> GetLong(ulong seed) => [.. s_large, .. s_small, .. Walk(seed, searches: 100)];

    /// <summary>Returns the report of the first failure among the exhaustive searches of CI, or null.</summary>
    public static string? FindCounterexample() =>
        s_small.Select(search => search.Run().Counterexample).FirstOrDefault(found => found is not null)?.Shrink().ToString();

    /// <summary>Different seeds of a suite share no walk.</summary>
    private static IEnumerable<ISearch> Walk(ulong seed, int searches) =>
        Enumerable.Range(0, searches).Select(at => new RandomWalks((seed * 100 + (ulong)at) * WalksPerSearch, WalksPerSearch));
}
