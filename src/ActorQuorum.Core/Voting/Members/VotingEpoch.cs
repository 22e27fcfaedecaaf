using System.Globalization;

namespace ActorQuorum.Core.Voting.Members;

/// <summary>
/// Identifies a formation in the broadcast election: the nodes that elected a master together, plus any that joined later. When two
/// formations meet, the older one absorbs the younger.
/// </summary>
/// <param name="FoundedMs">When the formation was created, in Unix milliseconds by the clock of the node that created it.</param>
/// <param name="Salt">A random number that makes the ID unique.</param>
internal readonly record struct FormationId(long FoundedMs, ulong Salt) : IComparable<FormationId>
{
    public static FormationId None => default;

    public bool IsNone => this == default;

    public bool IsOlderThan(FormationId other) => CompareTo(other) < 0;

    public int CompareTo(FormationId other) => (FoundedMs, Salt).CompareTo((other.FoundedMs, other.Salt));

    public override string ToString() => Salt.ToString("x", CultureInfo.InvariantCulture);
}

/// <summary>
/// Identifies one master's tenure, for fencing. A new master picks a counter higher than any it has seen in any formation, and stores
/// the counter before using it.
/// </summary>
internal readonly record struct VotingEpoch(FormationId Formation, long Counter)
{
    public static VotingEpoch None => default;

    public bool IsNone => this == default;

    public override string ToString() => IsNone ? "none" : string.Create(CultureInfo.InvariantCulture, $"{Counter}@{Formation}");
}
