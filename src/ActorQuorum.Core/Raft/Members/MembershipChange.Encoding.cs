using System.Collections.Immutable;

namespace ActorQuorum.Core.Raft.Members;

// The wire format in which a follower forwards a change to the leader: one byte for the kind of change, followed by its fields.
internal abstract partial record MembershipChange
{
    private const byte AttachKind = 1;
    private const byte LearnKind = 2;
    private const byte PromoteKind = 3;
    private const byte DetachKind = 4;
    private const byte UpdateKind = 5;

    /// <summary>Encodes the change for forwarding to the leader.</summary>
    public byte[] Encode()
    {
        var writer = new ByteWriter();
        switch (this)
        {
            case AttachMembers attach:
                writer.WriteByte(AttachKind);
                writer.WriteMilliseconds(attach.Timeout);
                WriteNewcomers(writer, attach.Newcomers);
                break;
            case AddLearners learners:
                writer.WriteByte(LearnKind);
                WriteNewcomers(writer, learners.Newcomers);
                break;
            case PromoteMembers promote:
                writer.WriteByte(PromoteKind);
                WriteIds(writer, promote.Members);
                break;
            case DetachMembers detach:
                writer.WriteByte(DetachKind);
                WriteIds(writer, detach.Members);
                break;
            case UpdateContact update:
                writer.WriteByte(UpdateKind);
                writer.WriteUInt64(update.Member.Value);
                MembershipEncoding.WriteContact(writer, update.Contact);
                break;
            default:
                throw new InvariantViolationException($"unknown change {GetType().Name}");
        }

        return writer.ToArray();
    }

    public static bool TryDecode(ReadOnlySpan<byte> bytes, out MembershipChange? change)
    {
        var reader = new ByteReader(bytes);
        change = reader.ReadByte() switch
        {
            // The timeout is encoded first, and arguments are evaluated in the order in which they are written.
            AttachKind => new AttachMembers(Timeout: reader.ReadMilliseconds(), Newcomers: ReadNewcomers(ref reader)),
            LearnKind => new AddLearners(ReadNewcomers(ref reader)),
            PromoteKind => new PromoteMembers(ReadIds(ref reader)),
            DetachKind => new DetachMembers(ReadIds(ref reader)),
            UpdateKind => new UpdateContact(new(reader.ReadUInt64()), MembershipEncoding.ReadContact(ref reader)),
            _ => null,
        };
        if (!reader.IsDone) change = null;
        return change is not null;
    }

    private static void WriteNewcomers(ByteWriter writer, ImmutableArray<Newcomer> newcomers)
    {
        writer.WriteUInt16(newcomers.Length);
        foreach (var newcomer in newcomers)
        {
            writer.WriteUInt64(newcomer.Id.Value);
            MembershipEncoding.WriteContact(writer, newcomer.Contact);
        }
    }

    private static ImmutableArray<Newcomer> ReadNewcomers(ref ByteReader reader)
    {
        var newcomers = ImmutableArray.CreateBuilder<Newcomer>();
        for (var left = ReadCount(ref reader); left > 0 && reader.IsValid; left--)
            newcomers.Add(new(new(reader.ReadUInt64()), MembershipEncoding.ReadContact(ref reader)));
        return newcomers.ToImmutable();
    }

    private static void WriteIds(ByteWriter writer, ImmutableArray<MemberId> ids)
    {
        writer.WriteUInt16(ids.Length);
        foreach (var id in ids) writer.WriteUInt64(id.Value);
    }

    private static ImmutableArray<MemberId> ReadIds(ref ByteReader reader)
    {
        var ids = ImmutableArray.CreateBuilder<MemberId>();
        for (var left = ReadCount(ref reader); left > 0 && reader.IsValid; left--) ids.Add(new(reader.ReadUInt64()));
        return ids.ToImmutable();
    }

    /// <summary>Rejects an oversized count before any memory is allocated for it.</summary>
    private static int ReadCount(ref ByteReader reader)
    {
        var count = reader.ReadUInt16();
        if (count <= Membership.MaxMembers) return count;
        reader.Invalidate();
        return 0;
    }
}
