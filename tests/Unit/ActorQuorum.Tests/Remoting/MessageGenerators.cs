using System.Collections.Immutable;
using ActorQuorum.Commands;
using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Core.Raft.Members;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Platform.Metrics;
using ActorQuorum.Remoting.Encodings;
using ActorQuorum.Remoting.Messages;
using FsCheck;
using FsCheck.Fluent;

namespace ActorQuorum.Tests.Remoting;

/// <summary>Generates random messages of every kind, with small, large and missing values.</summary>
internal static class MessageGenerators
{
    public static readonly MessageHeader Header = new(0xC1, new MemberId(0xA1), new MemberId(0xB2), 0xC3C3, 0xD4);

    private static readonly Gen<long> Number = Gen.OneOf(
        Gen.Constant(0L),
        Gen.Choose(1, 200).Select(n => (long)n),
        Gen.Choose(0, int.MaxValue).Select(n => (long)n),
        Gen.Choose(0, 1 << 20).Select(n => (long)MessageEncoding.NumberLimit - 1 - n));

    private static readonly Gen<ulong> Id =
        from high in Gen.Choose(int.MinValue, int.MaxValue)
        from low in Gen.Choose(int.MinValue, int.MaxValue)
        select ((ulong)(uint)high << 32) | (uint)low | 1;

    private static readonly Gen<ulong> Founding = Gen.OneOf(Gen.Constant(0UL), Id);

    private static readonly Gen<int> Group = Gen.OneOf(Gen.Constant(0), Gen.Choose(0, int.MaxValue));

    private static readonly Gen<bool> Flag = Gen.Elements(true, false);

    private static readonly Gen<ReadOnlyMemory<byte>> Payload =
        from size in Gen.OneOf(Gen.Constant(0), Gen.Choose(1, 200), Gen.Choose(16_000, 17_000))
        from first in Gen.Choose(0, 255)
        select new ReadOnlyMemory<byte>([.. Enumerable.Range(first, size).Select(i => (byte)(i * 7))]);

    private static readonly Gen<string?> Text = Gen.Elements(null, string.Empty, "no", "größer als ∞ 🙂", new string('x', 200));

    public static Gen<PeerMessage> Any { get; } = Gen.OneOf(
        Raft(from h in Head from a in Number from b in Number from p in Flag from t in Flag
             select new RequestVote(h.Group, Header.From, Header.To, h.Term, Header.Incarnation, a, b, p, t) { CopyId = (ulong)a }),
        Raft(from h in Head from a in Number from g in Flag from p in Flag
             select new RequestVoteReply(h.Group, Header.From, Header.To, h.Term, Header.Incarnation, a, g, p)
             {
                 IsCopy = a % 3 == 1, IsConfirmedCopy = a % 3 == 2, CopyId = (ulong)a, RequestCopyId = (ulong)a / 2,
             }),
        Raft(Appends),
        Raft(from h in Head from s in Flag from a in Number from b in Number from c in Number from p in Flag from n in Number
             from d in Flag
             select new AppendEntriesReply(h.Group, Header.From, Header.To, h.Term, Header.Incarnation, s, a, b, c, p)
             {
                 Session = n, DeclinesCommitNotice = d, CopyId = (ulong)c,
             }),
        Raft(from h in Head from a in Number from b in Number from n in Number from f in Founding
             from p in Gen.Elements(0, 1, 100)
             select new Heartbeat(h.Group, Header.From, Header.To, h.Term, Header.Incarnation, a, b)
             {
                 Session = n, Founding = f, CommitTerm = n, KnownIncarnation = f, Priority = p, CaughtUpCopyId = f,
                 Applied = b == 0 ? null : new(n, b) { Term = a },
             }),
        Raft(from h in Head from a in Number from p in Flag from n in Number from t in Gen.Elements(Enum.GetValues<MemberHealthIssue>())
             from c in Gen.Elements<Candidacy?>(null, new(0, false, []), new(100, true, [Header.To, new(ulong.MaxValue)]))
             select new HeartbeatReply(h.Group, Header.From, Header.To, h.Term, Header.Incarnation, a, p)
             {
                 Session = n, HealthIssue = t, Candidacy = c, CopyId = (ulong)a,
             }),
        Raft(from h in Head select new TimeoutNow(h.Group, Header.From, Header.To, h.Term, Header.Incarnation)),
        Raft(Introductions),
        Forwards.Select(forward => (PeerMessage)forward),
        Replies.Select(reply => (PeerMessage)reply),
        from forwards in Forwards.ListOf() from replies in Replies.ListOf()
        select (PeerMessage)new RequestBatch([.. forwards], [.. replies]),
        from transfer in Id from term in Number from index in Number from size in Number
        select (PeerMessage)new SnapshotOffer(transfer, Math.Max(1, term), Math.Max(1, index), 1, Math.Max(1, size)),
        from transfer in Id from offset in Number from crc in Gen.Choose(int.MinValue, int.MaxValue) from payload in Payload
        select (PeerMessage)new SnapshotChunk(transfer, offset, unchecked((uint)crc), payload),
        from transfer in Id from offset in Number from receipt in Gen.Elements(Enum.GetValues<SnapshotReceipt>()) from detail in Text
        select (PeerMessage)new SnapshotProgress(transfer, offset, receipt, detail),
        Gen.Constant((PeerMessage)Greeting.Instance),
        from kind in Gen.Elements(Enum.GetValues<Shortage>()) select (PeerMessage)new SpaceShortage(kind),
        from bytes in Gen.Choose(0, int.MaxValue)
        select (PeerMessage)new DiskLimit(bytes) { KeyQuotaBytes = bytes / 2, StoreQuotaBytes = bytes % 3 },
        from number in Number from values in WantedValues.ListOf() select (PeerMessage)new ValueRequest(number, [.. values]),
        from number in Number from count in Gen.Choose(0, 3) from pieces in Pieces.ListOf(count)
        select (PeerMessage)new ValueReply(number, [.. pieces]),
                from writes in Number from deletes in Number select (PeerMessage)new WriteRateLimits(writes + 1, deletes),
        from number in Number from start in Payload from end in Payload from revision in Number
        select (PeerMessage)new IndexRangeRequest(number, start, revision / 2, end, revision)
        {
            MaxCompacted = (revision / 3) - 1, MaxJournalsCompacted = (revision / 5) - 1,
        },
        from number in Number from key in Payload from value in Payload from count in Gen.Choose(0, 3) from isLast in Flag
        select (PeerMessage)new IndexRangeReply(
            number, [.. Enumerable.Range(1, count).Select(i => new RangeVersion(key, 9 - i, i, i + 1, -i, value))], isLast),
        from index in Number select (PeerMessage)new SnapshotWanted(index),

        from index in Number from revision in Number select (PeerMessage)new SnapshotBase(index, revision),
        Gen.Constant<PeerMessage>(new SnapshotBaseWanted()),
        from number in Number from index in Number from revision in Number from compacted in Number from auth in Number
        select (PeerMessage)new DigestRequest(number, index, revision, compacted - 1, auth),
        from number in Number from hash in Number from isKnown in Gen.Elements(true, false)
        select (PeerMessage)new DigestReply(number, isKnown ? (ulong)hash : null),
        from number in Number select (PeerMessage)new DigestMismatch(number),
        from number in Number select (PeerMessage)new ProcessorsRequest(Math.Max(1, number)),
        from number in Number from names in Names select (PeerMessage)new ProcessorsReply(number, names),
        from number in Number select (PeerMessage)new SummaryRequest(number),
        from number in Number from summary in Summaries select (PeerMessage)new SummaryReply(number, summary));

    private static Gen<WantedValue> WantedValues =>
        from key in Gen.Elements<byte[]>([0], [1, 2, 255]) from revision in Number from offset in Gen.Elements(0, 1, int.MaxValue)
        select new WantedValue(key, revision, offset);

    private static Gen<ValuePiece> Pieces => from bytes in Payload from isCompacted in Flag select new ValuePiece(bytes, isCompacted);

    private static Gen<PeerSummary> Summaries =>
        from version in Gen.Elements("", "0.1.0", new string('x', PeerSummary.MaxVersionLength))
        from role in Gen.Elements(Enum.GetValues<Role>())
        from term in Number from leader in Founding from canVote in Flag from commit in Number from uptime in Gen.Choose(0, int.MaxValue)
        from free in Gen.Elements<long?>(null, 0, 1L << 40) from size in Number from elections in Elections.ListOf()
        select new PeerSummary
        {
            Version = version, Role = role, Term = term, Leader = new(leader), CanVote = canVote, CommitIndex = commit, AppliedIndex = term,
            Uptime = TimeSpan.FromMilliseconds(uptime), FreeBytes = free, StateSizeBytes = size, StateQuotaBytes = commit, Requests = size,
            ValueBytes = term, DiskQuotaBytes = size, CorruptValues = commit, RepairedValues = uptime,
            WriteDurations = [.. Enumerable.Repeat(term, DurationBuckets.Seconds.Length + 1)],
            FlushDurations = [.. Enumerable.Repeat(size, DurationBuckets.Seconds.Length + 1)],
            Elections = [.. elections.Take(PeerSummary.MaxElections)], HealthIssue = (MemberHealthIssue)(term % 4),
            Problems = canVote ? [] : [new(MemberId.None, "kind", version, "Löschen.") { IsWarning = free is null }],
        };

    private static Gen<ElectionRecord> Elections =>
        from term in Number from leader in Founding from age in Gen.Choose(0, int.MaxValue)
        from cause in Gen.Elements(Enum.GetValues<ElectionCause>())
        from previous in Founding from silence in Gen.Choose(0, int.MaxValue)
        select new ElectionRecord(
            term, new(leader), TimeSpan.FromMilliseconds(age), cause, new(previous), TimeSpan.FromMilliseconds(silence));

    private static Gen<Forward> Forwards =>
        from id in Number from kind in Gen.Elements(Enum.GetValues<RequestKind>()) from payload in Payload
        from timeout in Gen.OneOf(
            Gen.Constant(0L), Gen.Choose(0, int.MaxValue).Select(n => (long)n), Gen.Constant(MessageEncoding.TimeoutLimit.Ticks))
        from term in Number from incarnation in Founding from isOwn in Gen.Elements(false, true)
        select new Forward(id, kind, payload, new TimeSpan(timeout)) { Term = term, Incarnation = incarnation, CompletesLocally = isOwn };

    private static Gen<ForwardReply> Replies => Gen.OneOf(
        from id in Number from code in Gen.OneOf(Gen.Choose(-3, 20), Gen.Choose(int.MinValue, int.MaxValue))
        from error in Text from revision in Number from payload in Payload from detail in Text
        select new ForwardReply(id, new CommandResult(code, error, revision, payload), null, detail),
        from id in Number from error in Gen.Elements(Enum.GetValues<QuorumError>()) from detail in Text
        select new ForwardReply(id, null, error, detail),
        from id in Number from index in Number from detail in Text
        select new ForwardReply(id, null, null, detail, Math.Max(1, index)) { ReadRevision = id });

    private static Gen<ImmutableArray<string>> Names =>
        from names in Gen.Elements("a", "transfer.v2", "Z_1", "-", "9", new string('x', ProcessorNames.MaxLength)).ListOf()
        select names.Distinct().Order(StringComparer.Ordinal).ToImmutableArray();

    private static Gen<(int Group, long Term)> Head => from g in Group from t in Number select (g, t);

    private static Gen<AppendEntries> Appends =>
        from h in Head
        from previous in Number.Where(n => n < (long)MessageEncoding.NumberLimit - 100)
        from terms in Gen.Choose(1, 9).ListOf()
        from kinds in Gen.Elements(Enum.GetValues<EntryKind>()).ListOf(terms.Count)
        from payloads in Payload.ListOf(terms.Count)
        from commit in Number
        from session in Number
        from founding in Founding
        let ordered = terms.Order().ToArray()
        let entries = ordered.Select((t, i) => new Entry(previous + 1 + i, t, kinds[i], payloads[i])).ToImmutableArray()
        select new AppendEntries(h.Group, Header.From, Header.To, Math.Max(h.Term, 9), Header.Incarnation, previous, 1, entries, commit)
        {
            Session = session,
            Founding = founding,
        };

    private static Gen<Introduction> Introductions =>
        from h in Head
        from phase in Gen.Elements(Enum.GetValues<FoundingPhase>())
        from ids in Id.ListOf()
        from bound in Flag
        from contact in Gen.Elements(
            null, MemberContact.Unknown, new MemberContact("n1", "größer:7101", ""),
            new MemberContact("", "", new string('x', 255)))
        let view = ids.Distinct().Select((id, i) => new Voter(new MemberId(id), bound ? ~id : 0)).ToImmutableArray()
        select new Introduction(h.Group, Header.From, Header.To, h.Term, Header.Incarnation, phase, view) { Contact = contact };

    private static Gen<PeerMessage> Raft<T>(Gen<T> messages)
        where T : RaftMessage => messages.Select(m => (PeerMessage)new Consensus(m));
}
