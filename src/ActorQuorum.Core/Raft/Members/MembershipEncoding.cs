using System.Collections.Immutable;
using ActorQuorum.Core.Clusters;

namespace ActorQuorum.Core.Raft.Members;

/// <summary>
/// Encodes and decodes Raft cluster configurations. The original format is a list of (member ID, incarnation) pairs, called bindings, where
/// the incarnation identifies the member's data directory. It is still used when those pairs describe the whole configuration. The newer
/// format starts with eight zero bytes, which are never a valid ID, followed by a version number. Its version 3 ends with the
/// cluster's lineage, and is used only if one is recorded.
/// </summary>
internal static class MembershipEncoding
{
    /// <summary>The newest version. The original format counts as version 1.</summary>
    public const byte Version = 3;

    private const byte VersionWithoutLineage = 2;
    private const int BytesPerVoter = 16;
    private const byte VoterFlag = 1;
    private const byte OutgoingFlag = 2;

    public static byte[] Encode(Membership membership)
    {
        var writer = new ByteWriter();
        if (membership.Lineage is null && membership.Members.All(IsPlain))
        {
            foreach (var member in membership.Members) WriteBinding(writer, new(member.Id, member.Incarnation));
            return writer.ToArray();
        }

        writer.WriteUInt64(0);
        writer.WriteByte(membership.Lineage is null ? VersionWithoutLineage : Version);
        writer.WriteUInt16(membership.Members.Length);
        foreach (var member in membership.Members) Write(writer, member);
        writer.WriteBytes(membership.Lineage?.Encode());
        return writer.ToArray();
    }

    /// <summary>Returns the version of an encoded configuration, without checking the rest of it.</summary>
    public static int ReadVersion(ReadOnlySpan<byte> bytes) => bytes is [0, 0, 0, 0, 0, 0, 0, 0, var version, ..] ? version : 1;

    public static bool TryDecode(ReadOnlySpan<byte> bytes, out Membership membership)
    {
        membership = Membership.Empty;
        if (bytes.IsEmpty) return false;
        var reader = new ByteReader(bytes);
        var isOriginalFormat = bytes.Length % BytesPerVoter == 0 && bytes[..8].ContainsAnyExcept((byte)0);
        if (isOriginalFormat) return TryReadBindings(bytes, out var voters) && IsOrdered(membership = new(voters));
        var version = reader.ReadUInt64() == 0 ? reader.ReadByte() : 0;
        if (version is not (VersionWithoutLineage or Version)) return false;
        var count = reader.ReadUInt16();
        if (count is 0 or > Membership.MaxMembers) return false;
        var members = ImmutableArray.CreateBuilder<ClusterMember>(count);
        for (var i = 0; i < count && reader.IsValid; i++) members.Add(Read(ref reader));
        var lineage = version == Version ? ClusterLineage.Read(ref reader) : null;
        if (!reader.IsDone) return false;
        membership = new(members.MoveToImmutable()) { Lineage = lineage };
        return IsOrdered(membership);
    }

    public static void WriteContact(ByteWriter writer, MemberContact contact)
    {
        writer.WriteString(contact.Name);
        writer.WriteString(contact.PeerAddress);
        writer.WriteString(contact.ClientAddress);
    }

    public static MemberContact ReadContact(ref ByteReader reader) => new(
        reader.ReadString(MemberContact.MaxTextBytes),
        reader.ReadString(MemberContact.MaxTextBytes),
        reader.ReadString(MemberContact.MaxTextBytes));

    public static void WriteBinding(ByteWriter writer, Voter member)
    {
        writer.WriteUInt64(member.Id.Value);
        writer.WriteUInt64(member.Incarnation);
    }

    public static bool TryReadBindings(ReadOnlySpan<byte> bytes, out ImmutableArray<Voter> bindings)
    {
        bindings = [];
        if (bytes.Length % BytesPerVoter != 0 || bytes.Length / BytesPerVoter > Membership.MaxMembers) return false;
        var reader = new ByteReader(bytes);
        var members = ImmutableArray.CreateBuilder<Voter>(bytes.Length / BytesPerVoter);
        while (!reader.IsDone) members.Add(new(new(reader.ReadUInt64()), reader.ReadUInt64()));
        bindings = members.MoveToImmutable();
        return true;
    }

    /// <summary>
    /// Whether the original format can describe the member: an initial voter (session zero), outside joint consensus, with no name or
    /// addresses.
    /// </summary>
    private static bool IsPlain(ClusterMember member) =>
        member is { IsVoter: true, IsOutgoing: false, Session: 0 } && member.Contact == MemberContact.Unknown;

    private static void Write(ByteWriter writer, ClusterMember member)
    {
        WriteBinding(writer, new(member.Id, member.Incarnation));
        writer.WriteNonNegative(member.Session);
        writer.WriteMilliseconds(member.Timeout);
        writer.WriteByte((byte)((member.IsVoter ? VoterFlag : 0) | (member.IsOutgoing ? OutgoingFlag : 0)));
        WriteContact(writer, member.Contact);
    }

    private static ClusterMember Read(ref ByteReader reader)
    {
        var (id, incarnation) = (new MemberId(reader.ReadUInt64()), reader.ReadUInt64());
        var (session, timeout) = (reader.ReadNonNegative(), reader.ReadMilliseconds());
        var flags = reader.ReadByte();
        return new(id, incarnation)
        {
            Session = session,
            Timeout = timeout,
            IsVoter = (flags & VoterFlag) != 0,
            IsOutgoing = (flags & OutgoingFlag) != 0,
            Contact = ReadContact(ref reader),
        };
    }

    /// <summary>Whether the ids are strictly ascending and there is at least one voter.</summary>
    private static bool IsOrdered(Membership membership)
    {
        for (var i = 0; i < membership.Members.Length; i++)
            if (membership.Members[i].Id <= (i == 0 ? MemberId.None : membership.Members[i - 1].Id))
                return false;
        return !membership.Voters.IsEmpty;
    }
}
