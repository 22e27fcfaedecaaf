using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Etcd;
using ActorQuorum.Platform;
using ActorQuorum.Remoting.Messages;
using static ActorQuorum.Remoting.Encodings.BatchEncoding;
using static ActorQuorum.Remoting.Encodings.MessageEncoding;

namespace ActorQuorum.Remoting.Encodings;

/// <summary>
/// Hand-written protobuf encoders and decoders for the two peer.proto messages that complete every group commit: AppendEntriesReply and
/// Heartbeat. They produce the same bytes as the generated classes, which would double the allocations for each message. The numeric
/// literals are the field numbers in peer.proto, and a tag is <c>field &lt;&lt; 3 | wire type</c>.
/// </summary>
/// <remarks>
/// The fields beyond standard Raft are:
/// <list type="bullet">
/// <item><c>Session</c>: the index of the entry that added the follower, so that replies from an earlier membership are ignored.</item>
/// <item><c>Round</c>: a number that the reply echoes, which confirms the leadership for reads.</item>
/// <item><c>Founding</c>: a hash of the cluster's initial members.</item>
/// <item><c>KnownIncarnation</c>: the newest ID of the follower's data directory that the leader knows.</item>
/// <item><c>CopyId</c>: identifies a follower's start on a copied data directory, which counts only once it has caught up.</item>
/// <item><c>Applied</c>: the leader's applied index and revision, with which a follower detects a diverged state.</item>
/// </list>
/// </remarks>
internal static class ProgressEncoding
{
    private const uint Fixed64Type = (uint)WireType.Fixed64;

    public static int GetSize(AppendEntriesReply reply) =>
        SizeOf(reply.Group) + SizeOf(reply.Term) + SizeOf(reply.IsSuccess ? 1 : 0) + SizeOf(reply.MatchIndex) + SizeOf(reply.HintIndex)
        + SizeOf(reply.HintTerm) + SizeOf(reply.CanVote ? 1 : 0) + SizeOf(reply.Session) + SizeOf(reply.DeclinesCommitNotice ? 1 : 0)
        + FixedSizeOf(reply.CopyId);

    public static int GetSize(Heartbeat heartbeat) =>
        SizeOf(heartbeat.Group) + SizeOf(heartbeat.Term) + SizeOf(heartbeat.CommitIndex) + SizeOf(heartbeat.Round)
        + SizeOf(heartbeat.Session) + FixedSizeOf(heartbeat.Founding) + SizeOf(heartbeat.CommitTerm)
        + FixedSizeOf(heartbeat.KnownIncarnation) + SizeOf(heartbeat.Applied?.Index ?? 0) + SizeOf(heartbeat.Applied?.Revision ?? 0)
        + SizeOf(heartbeat.Applied?.Term ?? 0) + FixedSizeOf(heartbeat.CaughtUpCopyId)
        + (heartbeat.Priority == Candidacy.DefaultPriority ? 0 : 1 + Varint.GetSize((uint)heartbeat.Priority));

    public static void Write(ref WireWriter writer, AppendEntriesReply reply)
    {
        writer.Number(1, reply.Group);
        writer.Number(2, reply.Term);
        writer.Number(3, reply.IsSuccess ? 1L : 0);
        writer.Number(4, reply.MatchIndex);
        writer.Number(5, reply.HintIndex);
        writer.Number(6, reply.HintTerm);
        writer.Number(7, reply.CanVote && reply.CopyId == 0 ? 1L : 0);
        writer.Number(8, reply.Session);
        writer.Number(9, reply.DeclinesCommitNotice ? 1L : 0);
        writer.Fixed64(10, reply.CopyId);
        writer.Number(11, reply.CanVote && reply.CopyId != 0 ? 1L : 0);
    }

    public static void Write(ref WireWriter writer, Heartbeat heartbeat)
    {
        writer.Number(1, heartbeat.Group);
        writer.Number(2, heartbeat.Term);
        writer.Number(3, heartbeat.CommitIndex);
        writer.Number(4, heartbeat.Round);
        writer.Number(5, heartbeat.Session);
        writer.Fixed64(6, heartbeat.Founding);
        writer.Number(7, heartbeat.CommitTerm);
        writer.Fixed64(8, heartbeat.KnownIncarnation);

        // An absent priority means the default, so a zero must be written explicitly, which Number would not do.
        if (heartbeat.Priority == 0) writer.Raw([9 << 3, 0]);
        else if (heartbeat.Priority != Candidacy.DefaultPriority) writer.Number(9, heartbeat.Priority);
        writer.Number(10, heartbeat.Applied?.Index ?? 0);
        writer.Number(11, heartbeat.Applied?.Revision ?? 0);
        writer.Number(12, heartbeat.Applied?.Term ?? 0);
        writer.Fixed64(13, heartbeat.CaughtUpCopyId);
    }

    public static AppendEntriesReply ReadReply(in MessageHeader header, ReadOnlySpan<byte> body)
    {
        long term = 0, matchIndex = 0, hintIndex = 0, hintTerm = 0, session = 0;
        bool isSuccess = false, canVote = false, copyCanVote = false, declinesCommitNotice = false;
        ulong copyId = 0;
        var group = 0;
        var reader = new WireReader(body);
        while (reader.Next())
        {
            switch (reader.Tag)
            {
                case 1 << 3: group = Group((uint)reader.Varint()); break;
                case 2 << 3: term = Number(reader.Varint()); break;
                case 3 << 3: isSuccess = reader.Bool(); break;
                case 4 << 3: matchIndex = Number(reader.Varint()); break;
                case 5 << 3: hintIndex = Number(reader.Varint()); break;
                case 6 << 3: hintTerm = Number(reader.Varint()); break;
                case 7 << 3: canVote = reader.Bool(); break;
                case 8 << 3: session = Number(reader.Varint()); break;
                case 9 << 3: declinesCommitNotice = reader.Bool(); break;
                case 10 << 3 | Fixed64Type: copyId = reader.Fixed64(); break;
                case 11 << 3: copyCanVote = reader.Bool(); break;
                default: reader.Skip(); break;
            }
        }

        ThrowIfMalformed(reader);
        canVote |= copyCanVote;
        return new(group, header.From, header.To, term, header.Incarnation, isSuccess, matchIndex, hintIndex, hintTerm, canVote)
        {
            Session = session,
            CopyId = copyId,
            DeclinesCommitNotice = declinesCommitNotice,
        };
    }

    public static Heartbeat ReadHeartbeat(in MessageHeader header, ReadOnlySpan<byte> body)
    {
        long term = 0, commitIndex = 0, round = 0, session = 0, commitTerm = 0, appliedIndex = 0, revision = 0, appliedTerm = 0;
        ulong bootstrapId = 0, knownIncarnation = 0, caughtUpCopyId = 0;
        int group = 0, priority = Candidacy.DefaultPriority;
        var reader = new WireReader(body);
        while (reader.Next())
        {
            switch (reader.Tag)
            {
                case 1 << 3: group = Group((uint)reader.Varint()); break;
                case 2 << 3: term = Number(reader.Varint()); break;
                case 3 << 3: commitIndex = Number(reader.Varint()); break;
                case 4 << 3: round = Number(reader.Varint()); break;
                case 5 << 3: session = Number(reader.Varint()); break;
                case 6 << 3 | Fixed64Type: bootstrapId = reader.Fixed64(); break;
                case 7 << 3: commitTerm = Number(reader.Varint()); break;
                case 8 << 3 | Fixed64Type: knownIncarnation = reader.Fixed64(); break;
                case 9 << 3: priority = int.CreateSaturating((uint)reader.Varint()); break;
                case 10 << 3: appliedIndex = Number(reader.Varint()); break;
                case 11 << 3: revision = Number(reader.Varint()); break;
                case 12 << 3: appliedTerm = Number(reader.Varint()); break;
                case 13 << 3 | Fixed64Type: caughtUpCopyId = reader.Fixed64(); break;
                default: reader.Skip(); break;
            }
        }

        ThrowIfMalformed(reader);
        return new(group, header.From, header.To, term, header.Incarnation, commitIndex, round)
        {
            Session = session, Founding = bootstrapId, CommitTerm = commitTerm, KnownIncarnation = knownIncarnation, Priority = priority,
            CaughtUpCopyId = caughtUpCopyId,
            Applied = revision == 0 ? null : new(appliedIndex, revision) { Term = appliedTerm },
        };
    }
}
