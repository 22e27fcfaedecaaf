using ActorQuorum.Core;
using ActorQuorum.TestKit.Disk;

namespace ActorQuorum.TestKit;

/// <summary>
/// The random choices that the simulator's faults and workloads have in common. Changing how one of them uses the generator changes the
/// history of every seed.
/// </summary>
internal static class SeededChoices
{
    private static readonly CrashMode[] s_crashModes = Enum.GetValues<CrashMode>();
    private static readonly CrashMode[] s_powerFailures = Array.FindAll(s_crashModes, mode => mode != CrashMode.ProcessOnly);

    public static bool OneIn(this SplitMix64 random, int cases) => random.Below(cases) == 0;

    public static T Pick<T>(this SplitMix64 random, params IReadOnlyList<T> items) => items[(int)random.Below(items.Count)];

    /// <summary>Returns a non-negative duration less than <paramref name="bound"/>.</summary>
    public static TimeSpan Below(this SplitMix64 random, TimeSpan bound) => random.Between(TimeSpan.Zero, bound);

    /// <summary>Returns 2^N for a random N below <paramref name="doublings"/>. For example, 3 doublings give 1, 2 or 4.</summary>
    public static int PickPowerOfTwo(this SplitMix64 random, int doublings) => 1 << (int)random.Below(doublings);

    /// <summary>Returns a delay below 2^N ms for a random N below <paramref name="doublings"/>, so that most delays are short.</summary>
    public static TimeSpan PickDelay(this SplitMix64 random, int doublings) =>
        random.Below(TimeSpan.FromMilliseconds(random.PickPowerOfTwo(doublings)));

    public static CrashMode PickCrashMode(this SplitMix64 random) => random.Pick(s_crashModes);

    public static CrashMode PickPowerFailure(this SplitMix64 random) => random.Pick(s_powerFailures);
}
