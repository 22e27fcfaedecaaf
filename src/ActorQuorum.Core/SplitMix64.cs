namespace ActorQuorum.Core;

/// <summary>
/// A seeded random number generator, and the only source of randomness in the core.
/// See Steele, Lea, Flood: "Fast splittable pseudorandom number generators".
/// </summary>
internal sealed class SplitMix64(ulong seed)
{
    private ulong _state = seed;

    public ulong Next()
    {
        var z = _state += 0x9E3779B97F4A7C15;
        z = (z ^ (z >> 30)) * 0xBF58476D1CE4E5B9;
        z = (z ^ (z >> 27)) * 0x94D049BB133111EB;
        return z ^ (z >> 31);
    }

    /// <summary>Returns a non-negative number less than <paramref name="bound"/>.</summary>
    public long Below(long bound) => bound <= 1 ? 0 : (long)(Next() % (ulong)bound);

    /// <summary>Returns a duration from <paramref name="min"/> (inclusive) to <paramref name="bound"/> (exclusive).</summary>
    public TimeSpan Between(TimeSpan min, TimeSpan bound) => min + TimeSpan.FromTicks(Below((bound - min).Ticks));
}
