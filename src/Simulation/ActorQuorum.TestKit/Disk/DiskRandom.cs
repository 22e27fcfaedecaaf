using ActorQuorum.Core;

namespace ActorQuorum.TestKit.Disk;

/// <summary>Random numbers for the disk (SplitMix64). The same seed gives the same faults on every machine and version.</summary>
internal sealed class DiskRandom(ulong seed)
{
    private readonly SplitMix64 _random = new(seed);

    /// <summary>Returns a number from 0 to <paramref name="max"/>, inclusive.</summary>
    public int UpTo(int max) => (int)(_random.Next() % ((ulong)max + 1));

    public bool NextBool() => (_random.Next() & 1) == 0;
}
