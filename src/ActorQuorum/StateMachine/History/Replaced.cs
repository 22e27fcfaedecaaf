namespace ActorQuorum.StateMachine.History;

/// <summary>Describes the live version that another one has replaced, so that the size of the history needs no search.</summary>
/// <param name="Code">Zero for none. Otherwise twice the value's length, plus two, plus one for a lease.</param>
internal readonly record struct Replaced(int Code)
{
    public bool IsLive => Code > 0;

    public int ValueLength => (Code >> 1) - 1;

    public bool HasLease => (Code & 1) != 0;

    public static Replaced Of(KeyVersion? older) =>
        older is { IsLive: true } ? new((2 * (older.ValueLength + 1)) + (older.Lease != 0 ? 1 : 0)) : default;
}
