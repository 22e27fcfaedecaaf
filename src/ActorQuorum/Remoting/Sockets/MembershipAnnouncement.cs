using System.Buffers.Binary;
using ActorQuorum.Core.Clusters;
using ActorQuorum.Core.Raft.Members;
using ActorQuorum.Platform;

namespace ActorQuorum.Remoting.Sockets;

/// <summary>
/// The committed membership and the cluster's lineage, which a node announces on its incoming connections. This is the only way for a
/// member to learn that it was removed, or its cluster replaced, while it was down, because the others no longer connect to it. The frame
/// is Akka's heartbeat with the additional fields 14 and 15, which Akka.Remote ignores.
/// </summary>
/// <param name="ClusterId">The sender's cluster.</param>
/// <param name="Term">The term of the entry at <paramref name="Index"/>.</param>
/// <param name="Index">An entry of the sender's log at which these are the members.</param>
/// <param name="Members">The voters and learners.</param>
internal sealed record MembershipAnnouncement(ulong ClusterId, long Term, long Index, IReadOnlyList<MemberId> Members)
{
    private const int MembersField = 14;

    /// <summary>The field holds one byte for <see cref="HasLeader"/>, and then the lineage.</summary>
    private const int LineageField = 15;

    /// <summary>The members' field holds 64-bit numbers: the cluster ID, the term and the index, followed by the members' IDs.</summary>
    private const int HeaderNumbers = 3;

    public ClusterLineage Lineage { get; init; } = ClusterLineage.Of(new(ClusterId, BootstrapId: 0), recorded: null);

    /// <summary>Whether the sender knows a leader.</summary>
    public bool HasLeader { get; init; }

    /// <summary>Returns null for any other frame.</summary>
    public static MembershipAnnouncement? Read(ReadOnlyMemory<byte> frame)
    {
        if (!frame.Span.StartsWith(LinkProgress.Heartbeat.Span)) return null;
        var fields = frame[LinkProgress.Heartbeat.Length..];
        var reader = new WireReader(fields.Span);
        if (!reader.Next() || reader.Tag != WireReader.MakeTag(MembersField, WireType.Length)) return null;
        var content = reader.Bytes(fields);
        var count = Math.DivRem(content.Length, sizeof(ulong), out var rest) - HeaderNumbers;
        if (reader.IsMalformed || rest != 0 || count is < 1 or > Membership.MaxMembers) return null;
        MembershipAnnouncement announcement =
            new(At(0), (long)At(1), (long)At(2), [.. Enumerable.Range(HeaderNumbers, count).Select(at => new MemberId(At(at)))]);
        if (!reader.Next() || reader.Tag != WireReader.MakeTag(LineageField, WireType.Length)) return null;
        return reader.Bytes(fields).Span is [var hasLeader, .. var encoded] && ClusterLineage.Decode(encoded) is { } lineage
            ? announcement with { Lineage = lineage, HasLeader = hasLeader != 0 }
            : null;

        ulong At(int at) => BinaryPrimitives.ReadUInt64LittleEndian(content.Span[(at * sizeof(ulong))..]);
    }

    public byte[] ToFrame()
    {
        ulong[] numbers = [ClusterId, (ulong)Term, (ulong)Index, .. Members.Select(member => member.Value)];
        byte[] lineage = [HasLeader ? (byte)1 : (byte)0, .. Lineage.Encode()];
        var size = numbers.Length * sizeof(ulong);
        var fields = new byte[WireWriter.LengthFieldSize(size) + WireWriter.LengthFieldSize(lineage.Length)];
        var writer = new WireWriter(fields);
        var content = writer.Reserve(MembersField, size);
        for (var at = 0; at < numbers.Length; at++) BinaryPrimitives.WriteUInt64LittleEndian(content[(at * sizeof(ulong))..], numbers[at]);
        lineage.CopyTo(writer.Reserve(LineageField, lineage.Length));
        return [.. LinkProgress.Heartbeat.Span, .. fields];
    }
}
