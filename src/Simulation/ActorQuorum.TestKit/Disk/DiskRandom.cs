namespace ActorQuorum.TestKit.Disk;

/// <summary>Random numbers for the disk (SplitMix64). The same seed gives the same faults on every machine and version.</summary>
internal sealed class DiskRandom(ulong seed)
{
    private ulong _state = seed;

    /// <summary>Returns a number from 0 to <paramref name="max"/>, inclusive.</summary>
    public int UpTo(int max) => (int)(Next() % ((ulong)max + 1));

    public bool NextBool() => (Next() & 1) == 0;

    private ulong Next()
    {
        ulong z = _state += 0x9E3779B97F4A7C15;
        z = (z ^ (z >> 30)) * 0xBF58476D1CE4E5B9;
        z = (z ^ (z >> 27)) * 0x94D049BB133111EB;
        return z ^ (z >> 31);
    }
}
