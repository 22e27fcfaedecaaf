using Current = ActorQuorum.MemberId;

namespace ActorQuorum.Core.Raft;

/// <summary>
/// The obsolete member ID type, kept for applications that implement a custom frame transport. It converts implicitly to and from its
/// replacement, <see cref="Current"/>.
/// </summary>
/// <remarks>This type is not in ActorQuorum.Core.dll, where it would hide the current type from the Raft code.</remarks>
[Obsolete("Use ActorQuorum.MemberId.", DiagnosticId = Obsoletion.Id)]
public readonly record struct MemberId(ulong Value) : IComparable<MemberId>
{
    public static MemberId None => default;

    public bool IsNone => Value == 0;

    public static implicit operator Current(MemberId id) => new(id.Value);

    public static implicit operator MemberId(Current id) => new(id.Value);

    // Without these four, a comparison of the two types would be ambiguous.
    public static bool operator ==(MemberId left, Current right) => left.Value == right.Value;

    public static bool operator !=(MemberId left, Current right) => left.Value != right.Value;

    public static bool operator ==(Current left, MemberId right) => left.Value == right.Value;

    public static bool operator !=(Current left, MemberId right) => left.Value != right.Value;

    public static bool operator <(MemberId left, MemberId right) => left.Value < right.Value;

    public static bool operator <=(MemberId left, MemberId right) => left.Value <= right.Value;

    public static bool operator >(MemberId left, MemberId right) => left.Value > right.Value;

    public static bool operator >=(MemberId left, MemberId right) => left.Value >= right.Value;

    public int CompareTo(MemberId other) => Value.CompareTo(other.Value);

    public override string ToString() => new Current(Value).ToString();
}
