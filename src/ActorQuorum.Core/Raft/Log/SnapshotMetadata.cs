using System.Collections.Immutable;
using ActorQuorum.Core.Raft.Members;

namespace ActorQuorum.Core.Raft.Log;

/// <summary>
/// The metadata of a snapshot (Raft §7): its last entry and the configuration at that entry, which may be joint.
/// </summary>
/// <param name="Index">The index of the last entry in the snapshot; zero if there is no snapshot.</param>
/// <param name="Term">The term of that entry.</param>
/// <param name="Membership">The latest configuration up to <paramref name="Index"/>.</param>
/// <param name="Founding">
/// The cluster's initial members: the voters in the log's first configuration, or the single member left by <see cref="ClusterOfOne"/>.
/// </param>
internal sealed record SnapshotMetadata(long Index, long Term, Membership Membership, ImmutableArray<Voter> Founding)
{
    public static SnapshotMetadata None { get; } = new(0, 0, Membership.Empty, []);

    /// <summary>
    /// Whether the snapshot is a restored backup that a new cluster starts from. It predates that cluster's bootstrap, so it has no initial
    /// members, and no member has an incarnation (the ID of its data directory) yet.
    /// </summary>
    public bool IsSeed => Index > 0 && Founding.IsEmpty && Membership.Members.All(member => member.Incarnation == 0);

    /// <summary>Returns the metadata after applying <paramref name="entries"/>, which must directly follow <see cref="Index"/>.</summary>
    public SnapshotMetadata After(ReadOnlySpan<Entry> entries)
    {
        if (entries.IsEmpty) return this;
        Invariant.Check(entries[0].Index == Index + 1, $"entry {entries[0].Index} does not follow a snapshot up to {Index}");
        var (membership, founding) = (Membership, Founding);
        foreach (var entry in entries)
        {
            if (entry.Kind != EntryKind.Configuration) continue;
            membership = Membership.Decode(entry.Payload.Span);
            if (founding.IsEmpty || membership.IsFoundedAt(entry.Index)) founding = membership.Voters;
        }

        return new(entries[^1].Index, entries[^1].Term, membership, founding);
    }

    public byte[] Encode()
    {
        var membership = Membership.Members.IsEmpty ? [] : Membership.Encode();
        var writer = new ByteWriter();
        writer.WriteNonNegative(Index);
        writer.WriteNonNegative(Term);
        writer.WriteUInt16(membership.Length);
        writer.WriteBytes(membership);
        foreach (var member in Founding) MembershipEncoding.WriteBinding(writer, member);
        return writer.ToArray();
    }

    /// <summary>Returns the version of the membership in encoded metadata, even if this release cannot decode that version.</summary>
    public static int ReadMembershipVersion(ReadOnlySpan<byte> bytes)
    {
        var reader = new ByteReader(bytes);

        // Skip the index and the term.
        _ = (reader.ReadNonNegative(), reader.ReadNonNegative());
        return MembershipEncoding.ReadVersion(reader.ReadBytes(reader.ReadUInt16()));
    }

    public static bool TryDecode(ReadOnlySpan<byte> bytes, out SnapshotMetadata metadata)
    {
        metadata = None;
        var reader = new ByteReader(bytes);
        var (index, term) = (reader.ReadNonNegative(), reader.ReadNonNegative());
        var encoded = reader.ReadBytes(reader.ReadUInt16());
        if (!reader.IsValid) return false;
        var membership = Membership.Empty;
        if (!encoded.IsEmpty && !MembershipEncoding.TryDecode(encoded, out membership)) return false;
        if (!MembershipEncoding.TryReadBindings(reader.Rest, out var founding)) return false;
        metadata = new(index, term, membership, founding);
        return true;
    }

    /// <summary>Compares only the index and the term, which identify a snapshot's last entry (Raft §5.3).</summary>
    public bool Equals(SnapshotMetadata? other) => other is not null && Index == other.Index && Term == other.Term;

    public override int GetHashCode() => unchecked((int)((Index * 31) + Term));
}
