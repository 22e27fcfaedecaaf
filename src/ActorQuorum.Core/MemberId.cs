using System.Globalization;

namespace ActorQuorum;

/// <summary>The ID of a member, unique in its cluster. It corresponds to etcd's member ID. Zero means no member.</summary>
/// <param name="Value">The ID as a number.</param>
public readonly record struct MemberId(ulong Value) : IComparable<MemberId>
{
    /// <summary>No member, for example if there is no known leader.</summary>
    public static MemberId None => default;

    /// <summary>Whether this id means no member.</summary>
    public bool IsNone => Value == 0;

    /// <inheritdoc/>
    public int CompareTo(MemberId other) => Value.CompareTo(other.Value);

    /// <summary>Returns the id as at most sixteen hexadecimal digits, like etcd.</summary>
    /// <returns>The text.</returns>
    public override string ToString() => Value.ToString("x", CultureInfo.InvariantCulture);

    /// <summary>Whether <paramref name="left"/> is less than <paramref name="right"/>.</summary>
    /// <param name="left">The first id to compare.</param>
    /// <param name="right">The second id to compare.</param>
    public static bool operator <(MemberId left, MemberId right) => left.Value < right.Value;

    /// <summary>Whether <paramref name="left"/> is greater than <paramref name="right"/>.</summary>
    /// <param name="left">The first id to compare.</param>
    /// <param name="right">The second id to compare.</param>
    public static bool operator >(MemberId left, MemberId right) => left.Value > right.Value;

    /// <summary>Whether <paramref name="left"/> is less than or equal to <paramref name="right"/>.</summary>
    /// <param name="left">The first id to compare.</param>
    /// <param name="right">The second id to compare.</param>
    public static bool operator <=(MemberId left, MemberId right) => left.Value <= right.Value;

    /// <summary>Whether <paramref name="left"/> is greater than or equal to <paramref name="right"/>.</summary>
    /// <param name="left">The first id to compare.</param>
    /// <param name="right">The second id to compare.</param>
    public static bool operator >=(MemberId left, MemberId right) => left.Value >= right.Value;
}
