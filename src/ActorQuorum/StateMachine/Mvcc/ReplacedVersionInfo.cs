namespace ActorQuorum.StateMachine.Mvcc;

/// <summary>
/// A compact description of the live version that a <see cref="KeyVersion"/> replaced: its value length and whether it had a lease. It lets
/// the index compute the size of its history without looking up the old version.
/// </summary>
/// <param name="Code">Zero if no live version was replaced. Otherwise <c>2 * (value length + 1)</c>, plus one if it had a lease.</param>
internal readonly record struct ReplacedVersionInfo(int Code)
{
    public bool IsLive => Code > 0;

    public int ValueLength => (Code >> 1) - 1;

    public bool HasLease => (Code & 1) != 0;

    public static ReplacedVersionInfo Of(KeyVersion? older) =>
        older is { IsLive: true } ? new((2 * (older.ValueLength + 1)) + (older.Lease != 0 ? 1 : 0)) : default;
}
