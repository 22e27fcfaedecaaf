using System.Collections.Immutable;
using ActorQuorum.Core.Raft.Members;

namespace ActorQuorum.Core.Raft.Log;

/// <summary>State that must be durable before a dependent message is sent (Raft figure 2, "persistent state").</summary>
/// <param name="Term">The latest known term.</param>
/// <param name="Vote">The member that this node voted for in <paramref name="Term"/>, or none.</param>
/// <param name="Proven">
/// Whether this node may vote, which requires that the cluster has recorded its data directory. This keeps a member that lost its disk from
/// voting twice.
/// </param>
/// <param name="Founding">
/// The members that bootstrapped the cluster, with the IDs of their data directories; empty until this node knows all of them.
/// </param>
internal sealed record HardState(long Term, MemberId Vote, bool Proven, ImmutableArray<Voter> Founding)
{
    public static HardState Initial { get; } = new(0, MemberId.None, false, []);

    /// <summary>
    /// Returns an FNV-1a hash of the initial members, or zero if there are none. The hash identifies the cluster that a log belongs to,
    /// because entries from different clusters can have the same index and term but different content.
    /// </summary>
    public static ulong ComputeFingerprint(ImmutableArray<Voter> founders)
    {
        if (founders.IsEmpty) return 0;
        var hash = 14695981039346656037ul;
        foreach (var member in founders) hash = Mix(Mix(hash, member.Id.Value), member.Incarnation);
        return hash;
    }

    private static ulong Mix(ulong hash, ulong value)
    {
        for (var i = 0; i < 64; i += 8) hash = unchecked((hash ^ ((value >> i) & 0xFF)) * 1099511628211);
        return hash;
    }

    public bool Equals(HardState? other) =>
        other is not null && Term == other.Term && Vote == other.Vote && Proven == other.Proven
        && Founding.AsSpan().SequenceEqual(other.Founding.AsSpan());

    public override int GetHashCode() => unchecked((int)(Term * 31 + (long)Vote.Value * 17 + Founding.Length));
}
