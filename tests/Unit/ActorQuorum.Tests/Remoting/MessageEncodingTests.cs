using ActorQuorum.Commands;
using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Core.Voting;
using ActorQuorum.Core.Voting.Members;
using ActorQuorum.Platform;
using ActorQuorum.Remoting.Encodings;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.StateMachine.Processors;
using FsCheck;
using FsCheck.Fluent;
using Google.Protobuf;
using Wire = ActorQuorum.Remoting.Wire;
using static ActorQuorum.Tests.Remoting.MessageGenerators;

namespace ActorQuorum.Tests.Remoting;

[Trait("Row", "RN-8")]
public class MessageEncodingTests
{
    private static readonly Config Runs = FixedCases.Config.WithMaxTest(1000);

    private static readonly string[] Kinds =
        ["AE", "AR", "HB", "HR", "RV", "VR", "TN", "IN", "FW", "FR", "RB", "PW", "PT", "SO", "SC", "SP", "BA", "HI"];

    private static Gen<PeerMessage> Every => Gen.OneOf(Any, BallotGenerators.Any.Select(ballot => (PeerMessage)ballot));

    [Fact]
    [Trait("Length", "medium")]
    public void Every_message_is_the_same_after_encoding_and_decoding() =>
        Check.One(Runs, Prop.ForAll(Every.ToArbitrary(), message => MessageText.Format(RoundTrip(message)) == MessageText.Format(message)));

    [Fact]
    public void The_generators_produce_every_kind_of_message()
    {
        HashSet<Type> generated = [];
        Check.One(Runs.WithMaxTest(4000), Prop.ForAll(Every.ToArbitrary(), message => { generated.Add(GetKind(message)); }));
        var kinds = new[] { typeof(PeerMessage), typeof(RaftMessage), typeof(VotingMessage) }
            .SelectMany(root => root.Assembly.GetTypes().Where(type => !type.IsAbstract && type.IsSubclassOf(root)))
            .Where(type => type != typeof(Consensus) && type != typeof(Ballot));
        generated.ShouldBe(kinds, ignoreOrder: true);

        static Type GetKind(PeerMessage message) =>
            (message as Consensus)?.Message.GetType() ?? (message as Ballot)?.Message.GetType() ?? message.GetType();
    }

    [Fact]
    public void A_header_is_the_same_after_encoding_and_decoding()
    {
        var full = Header with { Contact = new SenderContact("größer", "10.0.0.1", 7101, 5) };
        Check(Header);
        Check(full);

        static void Check(MessageHeader header)
        {
            byte[] bytes = [.. MessageEncoding.EncodeHeader(header), 1, 2, 3];
            MessageEncoding.DecodeHeader(bytes, out var body).ShouldBe(header);
            body.ToArray().ShouldBe([1, 2, 3]);
        }
    }

    /// <summary>
    /// Members with different releases must understand each other, so these bytes may only change together with the protocol version.
    /// </summary>
    [Fact]
    public void The_encoding_does_not_change()
    {
        Encode(new Consensus(new Heartbeat(0, Header.From, Header.To, 3, Header.Incarnation, 9, 300) { Session = 1, Founding = 2 }))
            .ShouldBe("HB 1003180920AC022801310200000000000000");
        Encode(new Consensus(new AppendEntries(
            0, Header.From, Header.To, 3, Header.Incarnation, 4, 2, [new Entry(5, 3, EntryKind.Command, new byte[] { 0xAB })], 4)))
            .ShouldBe("AE 1003180420022804320908051003180122" + "01AB");
        Encode(new Consensus(new Heartbeat(0, Header.From, Header.To, 3, Header.Incarnation, 0, 1) { Applied = new(9, 5) { Term = 2 } }))
            .ShouldBe("HB 1003200150095805" + "6002");

        // A confirmed copy does not set field 6, so that a release without field 7 counts its vote.
        Encode(new Consensus(new RequestVoteReply(0, Header.From, Header.To, 3, Header.Incarnation, 3, true, false) { IsCopy = true }))
            .ShouldEndWith(" 100318032001" + "3001");
        Encode(new Consensus(
            new RequestVoteReply(0, Header.From, Header.To, 3, Header.Incarnation, 3, true, false) { IsConfirmedCopy = true }))
            .ShouldEndWith(" 100318032001" + "3801");

        // An unconfirmed copy does not set can_vote, so that a leader without copy_id does not count its replies.
        Encode(new Consensus(new HeartbeatReply(0, Header.From, Header.To, 3, Header.Incarnation, 1, CanVote: true) { CopyId = 5 }))
            .ShouldBe("HR 10031801" + "410500000000000000" + "4801");
        Encode(new Consensus(
            new AppendEntriesReply(0, Header.From, Header.To, 3, Header.Incarnation, true, 9, 0, 0, CanVote: true) { CopyId = 5 }))
            .ShouldBe("AR 100318012009" + "510500000000000000" + "5801");
        Encode(new Forward(7, RequestKind.Query, new byte[] { 1, 2 }, TimeSpan.FromTicks(5))).ShouldBe("FW 080710011A0201022005");
        Encode(new ForwardReply(7, null, QuorumError.Refused, "no")).ShouldBe("FR 0807181322026E6F");
        Encode(new Ballot(new Goodbye(Header.From, Header.To, new VotingEpoch(new FormationId(1, 2), 3), true, 4)))
            .ShouldBe("BA 2A110801110200000000000000180320012804");
        Convert.ToHexString(MessageEncoding.EncodeHeader(Header)).ShouldBe(
            "310803" + "11C100000000000000" + "19A100000000000000" + "21B200000000000000" + "29C3C3000000000000" + "31D400000000000000"
            + $"58{FeatureLevel.Current:X2}");

        static string Encode(PeerMessage message) =>
            $"{MessageEncoding.GetManifest(message)} {Convert.ToHexString(MessageEncoding.Encode([], message))}";
    }

    [Fact]
    [Trait("Length", "long")]
    public void Entries_and_requests_have_the_bytes_of_the_generated_classes_and_tolerate_unknown_fields()
    {
        var messages = Any.Where(message => message is Consensus(AppendEntries) or Forward or RequestBatch);
        Check.One(Runs.WithMaxTest(200), Prop.ForAll(messages.ToArbitrary(), message =>
        {
            var (kind, bytes) = (MessageEncoding.GetManifest(message), MessageEncoding.Encode([], message));
            MessageParser parser = kind == "AE" ? Wire.AppendEntries.Parser : kind == "FW" ? Wire.Forward.Parser : Wire.RequestBatch.Parser;
            parser.WithDiscardUnknownFields(true).ParseFrom(bytes).ToByteArray().AsSpan().SequenceEqual(bytes).ShouldBeTrue();
            MessageText.Format(Decode(kind, [15 << 3, 1, .. bytes, 14 << 3 | 2, 1, 0])).ShouldBe(MessageText.Format(message));
        }));
    }

    [Fact]
    public void Random_bytes_are_decoded_or_refused()
    {
        var random = from bytes in ArbMap.Default.GeneratorFor<byte[]>() from kind in Gen.Elements(Kinds) select (kind, bytes);
        Check.One(Runs, Prop.ForAll(random.ToArbitrary(), pair => DecodesOrRefuses(pair.kind, pair.bytes)));
    }

    [Fact]
    [Trait("Length", "long")]
    public void Damaged_messages_are_decoded_or_refused()
    {
        var damaged =
            from message in Every
            let bytes = MessageEncoding.Encode([], message)
            where bytes.Length > 0
            from at in Gen.Choose(0, Math.Min(bytes.Length, 60) - 1)
            from value in Gen.Choose(0, 255)
            from length in Gen.Elements(bytes.Length, bytes.Length / 2, bytes.Length - 1)
            select (MessageEncoding.GetManifest(message), bytes.Select((b, i) => i == at ? (byte)value : b).Take(length).ToArray());
        Check.One(Runs, Prop.ForAll(damaged.ToArbitrary(), pair => DecodesOrRefuses(pair.Item1, pair.Item2)));
    }

    [Fact]
    public void A_bad_header_is_refused()
    {
        Refused([]);
        Refused([0x80]);
        Refused([0x80, 0x80, 1]);
        Refused([5, 1, 2]);
        Refused([2, 0xFF, 0xFF]);
        Refused([0xFF, 0x7F, .. new byte[20_000]]);

        static void Refused(byte[] bytes) => Should.Throw<MalformedMessageException>(() => MessageEncoding.DecodeHeader(bytes, out _));
    }

    [Fact]
    public void An_unknown_kind_is_refused() => Refused("XX", new Wire.Heartbeat()).ShouldContain("kind is unknown");

    [Fact]
    public void Numbers_out_of_range_are_refused()
    {
        Refused("HB", new Wire.Heartbeat { Term = unchecked((ulong)-1) }).ShouldContain("negative");
        Refused("AE", new Wire.AppendEntries { PreviousIndex = long.MaxValue }).ShouldContain("out of range");
        Refused("TN", new Wire.TimeoutNow { Group = uint.MaxValue }).ShouldContain("group");
        Refused("FW", new Wire.Forward { TimeoutTicks = (ulong)MessageEncoding.TimeoutLimit.Ticks + 1 }).ShouldContain("timeout");
        Refused("FW", new Wire.Forward { Kind = (Wire.RequestKind)4 }).ShouldContain("RequestKind 4");
        Refused("IN", new Wire.Introduction { Phase = (Wire.FoundingPhase)3 }).ShouldContain("FoundingPhase 3");
        Refused("IN", new Wire.Introduction { Phase = (Wire.FoundingPhase)(-1) }).ShouldContain("FoundingPhase -1");
        Refused("FR", new Wire.ForwardReply { Error = (Wire.ForwardError)99 }).ShouldContain("error 99");
        Refused("SP", new Wire.SnapshotProgress { Receipt = (Wire.SnapshotReceipt)4 }).ShouldContain("SnapshotReceipt 4");
        Refused("SO", new Wire.SnapshotOffer { Term = 1, Index = 1, EntryTerm = 2, SizeBytes = 1 }).ShouldContain("cannot have");
    }

    [Fact]
    public void Entries_that_are_not_consecutive_are_refused()
    {
        Refused("AE", Appends(4, 2, (6, 2))).ShouldContain("cannot follow");
        Refused("AE", Appends(4, 2, (5, 2), (7, 2))).ShouldContain("cannot follow");
        Refused("AE", Appends(4, 2, (5, 3), (6, 2))).ShouldContain("cannot follow");
        Refused("AE", Appends(4, 2, (5, 1))).ShouldContain("cannot follow");
        Refused("AE", Appends(4, 2, (5, 9))).ShouldContain("cannot follow");
        Refused("AE", Appends(0, 0, (0, 0))).ShouldContain("cannot follow");
        Refused("AE", Appends(0, 0, (1, 0))).ShouldContain("cannot follow");
        Decode("AE", Appends(4, 2, (5, 2), (6, 3)).ToByteArray()).ShouldBeOfType<Consensus>();
    }

    [Fact]
    public void A_view_with_invalid_members_is_refused()
    {
        Refused("IN", new Wire.Introduction { View = { new Wire.Member() } }).ShouldContain("without an ID");
        Refused("IN", new Wire.Introduction { View = { new Wire.Member { Id = 1 }, new Wire.Member { Id = 1 } } })
            .ShouldContain("duplicate member");
        var many = Enumerable.Range(1, MessageEncoding.MemberLimit + 1).Select(i => new Wire.Member { Id = (ulong)i });
        Refused("IN", new Wire.Introduction { View = { many } }).ShouldContain("more than 1024");
        Refused("IN", new Wire.Introduction { Contact = new() { Name = new string('x', 256) } }).ShouldContain("exceeds 255 bytes");
    }

    [Fact]
    public void An_answer_has_exactly_one_of_result_read_index_and_error()
    {
        Refused("FR", new Wire.ForwardReply()).ShouldContain("exactly one");
        Refused("FR", new Wire.ForwardReply { Result = new(), Error = Wire.ForwardError.Stopped }).ShouldContain("exactly one");
        Refused("FR", new Wire.ForwardReply { Result = new(), ReadIndex = 1 }).ShouldContain("exactly one");
        Should.Throw<ArgumentException>(() => MessageEncoding.Encode([], new ForwardReply(1, null, null, null)));
    }

    [Fact]
    [Trait("Row", "CO-2")]
    public void Invalid_processor_names_are_refused()
    {
        Refused("PT", Reply("with space")).ShouldContain("not a valid processor name");
        Refused("PT", Reply("")).ShouldContain("not a valid processor name");
        Refused("PT", Reply("ümlaut")).ShouldContain("not a valid processor name");
        Refused("PT", Reply(new string('x', ProcessorNames.MaxLength + 1))).ShouldContain("65 characters");
        Refused("PT", Reply("a", "a")).ShouldContain("'a' is listed after 'a'");
        Refused("PT", Reply("a", "B")).ShouldContain("'B' is listed after 'a'");
        string[] maxNames = [.. Enumerable.Range(0, ProcessorSet.MaxCount).Select(i => $"p{i:D3}")];
        Refused("PT", Reply([.. maxNames, "q"])).ShouldContain("more than 256");
        ((ProcessorsReply)Decode("PT", Reply(maxNames).ToByteArray())).Names.ShouldBe(maxNames);

        static Wire.ProcessorsReply Reply(params string[] names) => new() { Number = 1, Names = { names } };
    }

    [Fact]
    [Trait("Row", "CO-2")]
    public void The_names_of_all_processors_fit_the_smallest_frame() =>
        MessageEncoding.Fits(
            new ProcessorsReply(
                (long)MessageEncoding.NumberLimit - 1,
                [.. Enumerable.Range(0, ProcessorSet.MaxCount).Select(i => $"{i:D3}".PadRight(ProcessorNames.MaxLength, 'x'))]),
            64 << 10).ShouldBeTrue();

    [Fact]
    public void Only_messages_within_the_limit_fit() =>
        Check.One(Runs, Prop.ForAll(Every.ToArbitrary(), message =>
        {
            var size = MessageEncoding.Encode([], message).Length;
            return MessageEncoding.Fits(message, size) && !MessageEncoding.Fits(message, size - 1);
        }));

    [Fact]
    public void A_timeout_out_of_range_is_clamped()
    {
        Timeout(TimeSpan.MaxValue).ShouldBe(MessageEncoding.TimeoutLimit);
        Timeout(TimeSpan.FromSeconds(-1)).ShouldBe(TimeSpan.Zero);

        static TimeSpan Timeout(TimeSpan sent) => ((Forward)RoundTrip(new Forward(1, RequestKind.Query, default, sent))).Timeout;
    }

    [Fact]
    public void A_forwarded_payload_does_not_share_memory_with_the_received_bytes()
    {
        var bytes = MessageEncoding.Encode([], new Forward(1, RequestKind.Command, new byte[] { 1, 2, 3 }, TimeSpan.Zero));
        var read = (Forward)Decode("FW", bytes);
        Array.Clear(bytes);
        read.Payload.ToArray().ShouldBe([1, 2, 3]);
    }

    private static PeerMessage RoundTrip(PeerMessage message) =>
        Decode(MessageEncoding.GetManifest(message), MessageEncoding.Encode([], message));

    private static PeerMessage Decode(string kind, byte[] bytes) => MessageEncoding.Decode(kind, Header, bytes);

    private static Wire.AppendEntries Appends(int previous, int previousTerm, params (int Index, int Term)[] entries) => new()
    {
        Term = 4, PreviousIndex = (ulong)previous, PreviousTerm = (ulong)previousTerm,
        Entries =
        {
            entries.Select(e => new Wire.Entry { Index = (ulong)e.Index, Term = (ulong)e.Term, Payload = ByteString.CopyFrom(1, 2) }),
        },
    };

    private static bool DecodesOrRefuses(string kind, byte[] bytes)
    {
        try
        {
            return Decode(kind, bytes) is not null;
        }
        catch (MalformedMessageException)
        {
            return true;
        }
    }

    private static string Refused(string kind, IMessage message) =>
        Should.Throw<MalformedMessageException>(() => Decode(kind, message.ToByteArray())).Message;
}
