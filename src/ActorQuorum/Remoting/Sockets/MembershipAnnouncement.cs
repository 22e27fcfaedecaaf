using System.Buffers.Binary;
using ActorQuorum.Core.Raft.Members;
using ActorQuorum.Platform;

namespace ActorQuorum.Remoting.Sockets;

/// <summary>
/// The committed membership, which a node announces on its incoming connections. This is the only way for a member that was removed while
/// it was down to learn of its removal, because the others no longer connect to it. The frame is Akka's heartbeat with the additional field
/// 14, which Akka.Remote ignores. A caller that receives another cluster's announcement replies with its own.
/// </summary>
/// <param name="ClusterId">The sender's cluster.</param>
/// <param name="Term">The term of the entry at <paramref name="Index"/>.</param>
/// <param name="Index">An entry of the sender's log at which these are the members.</param>
/// <param name="Members">The voters and learners.</param>
internal sealed record MembershipAnnouncement(ulong ClusterId, long Term, long Index, IReadOnlyList<MemberId> Members)
{
    private const int Field = 14;

    /// <summary>The field holds 64-bit numbers: the cluster ID, the term and the index, followed by the members' IDs.</summary>
    private const int HeaderNumbers = 3;

    /// <summary>Returns null for any other frame.</summary>
    public static MembershipAnnouncement? Read(ReadOnlyMemory<byte> frame)
    {
        if (!frame.Span.StartsWith(LinkProgress.Heartbeat.Span)) return null;
        var fields = frame[LinkProgress.Heartbeat.Length..];
        var reader = new WireReader(fields.Span);
        if (!reader.Next() || reader.Tag != WireReader.MakeTag(Field, WireType.Length)) return null;
        var content = reader.Bytes(fields);
        var count = Math.DivRem(content.Length, sizeof(ulong), out var rest) - HeaderNumbers;
        if (reader.IsMalformed || rest != 0 || count is < 1 or > Membership.MaxMembers) return null;
        return new(At(0), (long)At(1), (long)At(2), [.. Enumerable.Range(HeaderNumbers, count).Select(at => new MemberId(At(at)))]);

        ulong At(int at) => BinaryPrimitives.ReadUInt64LittleEndian(content.Span[(at * sizeof(ulong))..]);
    }

    public byte[] ToFrame()
    {
        ulong[] numbers = [ClusterId, (ulong)Term, (ulong)Index, .. Members.Select(member => member.Value)];
        var size = numbers.Length * sizeof(ulong);
        var fields = new byte[WireWriter.LengthFieldSize(size)];
        var content = new WireWriter(fields).Reserve(Field, size);
        for (var at = 0; at < numbers.Length; at++) BinaryPrimitives.WriteUInt64LittleEndian(content[(at * sizeof(ulong))..], numbers[at]);
        return [.. LinkProgress.Heartbeat.Span, .. fields];
    }
}
