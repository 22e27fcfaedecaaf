using System.Net;
using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Core.Raft.Members;
using ActorQuorum.Fuzz.Tests.Running;
using ActorQuorum.Remoting;
using ActorQuorum.Remoting.Encodings;
using ActorQuorum.Remoting.Lanes;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.Remoting.Sockets;
using ActorQuorum.Voting.Discovery;
using Google.Protobuf;
using Google.Protobuf.Reflection;
using Wire = ActorQuorum.Remoting.Wire;

namespace ActorQuorum.Fuzz.Tests.Targets;

internal static class PeerTargets
{
    private const int MaxFrameBytes = 1 << 20;

    private static readonly (string Kind, MessageDescriptor Type)[] s_kinds =
    [
        ("AE", Wire.AppendEntries.Descriptor), ("AR", Wire.AppendEntriesReply.Descriptor), ("HB", Wire.Heartbeat.Descriptor),
        ("HR", Wire.HeartbeatReply.Descriptor), ("RV", Wire.RequestVote.Descriptor), ("VR", Wire.RequestVoteReply.Descriptor),
        ("TN", Wire.TimeoutNow.Descriptor), ("IN", Wire.Introduction.Descriptor), ("FW", Wire.Forward.Descriptor),
        ("FR", Wire.ForwardReply.Descriptor),
        ("RB", Wire.RequestBatch.Descriptor), ("PW", Wire.ProcessorsRequest.Descriptor), ("PT", Wire.ProcessorsReply.Descriptor),
        ("SO", Wire.SnapshotOffer.Descriptor), ("SC", Wire.SnapshotChunk.Descriptor), ("SP", Wire.SnapshotProgress.Descriptor),
        ("BA", Wire.Ballot.Descriptor), ("HI", Wire.Greeting.Descriptor), ("ST", Wire.SummaryReply.Descriptor),
        ("VW", Wire.ValueRequest.Descriptor), ("VT", Wire.ValueReply.Descriptor), ("SN", Wire.SnapshotWanted.Descriptor),
        ("BS", Wire.SnapshotBase.Descriptor),
    ];

    private static readonly MessageHeader s_header =
        new(0xC1, new(0xA1), new(0xB2), 0xC3, 0xD4) { Contact = new("n1", "10.0.0.1", 7101, 5) };

    private static readonly PeerOptions s_self =
        new() { ClusterId = 0xC1, Self = new(0xB2), Incarnation = 1, Contact = new("n2", "10.0.0.2", 7102, 0) };

    /// <summary>The first byte is the kind of the message, which Akka sends separately.</summary>
    public static FuzzTarget Messages { get; } = new("peer messages", [.. MessageSamples()], static bytes =>
    {
        if (bytes.Length == 0) return;
        var kind = s_kinds[bytes[0] % s_kinds.Length].Kind;
        var header = MessageEncoding.DecodeHeader(bytes.AsMemory(1), out var body);
        PeerMessageValidator.Validate(s_self, header, isKnown: false);
        var message = MessageEncoding.Decode(kind, header, body);

        // Every accepted message must be encodable again.
        MessageEncoding.Encode([], message);
    })
    { ExpectedExceptions = [typeof(MalformedMessageException)] };

    public static FuzzTarget Frames { get; } = new(
        "peer frames", [[2, 0, 0, 0, 1, 2, 3, 0, 0, 0, 1, 2, 3], CreateFrame()],
        static bytes =>
    {
        using var buffer = new FrameBuffer(new MemoryStream(bytes));
        while (buffer.FillAsync().AsTask().GetAwaiter().GetResult())
        {
            if (!buffer.HasFirstFrame()) continue;
            for (var frames = buffer.TakeComplete(MaxFrameBytes); !frames.IsEmpty;)
                if (RemoteFrame.TryRead(FrameBuffer.Split(ref frames), out var frame))
                    MessageEncoding.ReadManifest(frame.Manifest.Span);
        }
    })
    { ExpectedExceptions = [typeof(IOException), typeof(FrameSizeException)] };

    public static FuzzTarget Announcements { get; } = new(
        "announcements", [AnnouncementCodec.Encode(0xC1, new(new(5), "n1", "10.0.0.1", 7101, 5))],
        static bytes => AnnouncementCodec.Decode(bytes, IPAddress.Loopback, 0xC1, new(0xB2), out _));

    /// <summary>Membership data in log entries, change requests and snapshots.</summary>
    public static FuzzTarget Members { get; } = new("members", [.. MemberSamples()], static bytes =>
    {
        if (MembershipEncoding.TryDecode(bytes, out var membership)) membership.Encode();
        if (MembershipChange.TryDecode(bytes, out var change)) change!.Encode();
        if (SnapshotMetadata.TryDecode(bytes, out var metadata)) metadata.Encode();
    });

    private static byte[] CreateFrame()
    {
        var buffer = new SendBuffer();
        buffer.AppendFrame(
            new RemoteFrame([10, 1, 47], MessageEncoding.CreateSized(MessageEncoding.EncodeHeader(s_header), new Greeting())));
        return buffer.GetSlice(0).ToArray();
    }

    private static IEnumerable<byte[]> MessageSamples()
    {
        var header = MessageEncoding.EncodeHeader(s_header);
        for (var kind = 0; kind < s_kinds.Length; kind++)
            foreach (var message in SampleMessages.Of(s_kinds[kind].Type))
                yield return [(byte)kind, .. header, .. message.ToByteArray()];
        var append = new Wire.AppendEntries
        {
            Term = 3,
            PreviousIndex = 4,
            PreviousTerm = 2,
            Entries = { new Wire.Entry { Index = 5, Term = 3 } },
        };
        yield return [0, .. header, .. append.ToByteArray()];
    }

    private static IEnumerable<byte[]> MemberSamples()
    {
        var contact = new MemberContact("n1", "10.0.0.1:7101", "10.0.0.1:2391");
        yield return SnapshotFixture.Members.Encode();
        yield return SnapshotFixture.Metadata(9).Encode();
        yield return new Membership([new ClusterMember(new(7), 70) { Contact = contact, IsVoter = true }]).Encode();
        yield return new AttachMembers([new(new(9), contact)], TimeSpan.FromSeconds(1)).Encode();
        yield return new AddLearners([new(new(9), contact)]).Encode();
        yield return new PromoteMembers([new(9)]).Encode();
        yield return new DetachMembers([new(9)]).Encode();
        yield return new UpdateContact(new(9), contact).Encode();
    }
}
