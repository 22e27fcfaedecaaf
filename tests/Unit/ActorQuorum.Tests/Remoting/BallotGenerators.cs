using System.Collections.Immutable;
using ActorQuorum.Core.Voting;
using ActorQuorum.Core.Voting.Members;
using ActorQuorum.Platform;
using ActorQuorum.Remoting.Encodings;
using ActorQuorum.Remoting.Messages;
using FsCheck;
using FsCheck.Fluent;
using static ActorQuorum.Tests.Remoting.MessageGenerators;

namespace ActorQuorum.Tests.Remoting;

/// <summary>Generates random broadcast election messages, with small, large and missing values and names in many languages.</summary>
internal static class BallotGenerators
{
    private static readonly Gen<long> Number = Gen.OneOf(
        Gen.Constant(0L),
        Gen.Choose(1, 200).Select(n => (long)n),
        Gen.Choose(0, 1 << 20).Select(n => (long)MessageEncoding.NumberLimit - 1 - n));

    private static readonly Gen<ulong> Raw =
        from high in Gen.Choose(int.MinValue, int.MaxValue)
        from low in Gen.Choose(int.MinValue, int.MaxValue)
        from isZero in Gen.Choose(0, 4)
        select isZero == 0 ? 0 : ((ulong)(uint)high << 32) | (uint)low | 1;

    private static readonly Gen<bool> Flag = Gen.Elements(true, false);

    private static readonly Gen<string> Name = Gen.Elements(
        "a", "Knoten größer", "узел-7", "ノード", "نود", "🙂🙃",
        new string('ノ', VotingOptions.MaxNameLength), string.Concat(Enumerable.Repeat("🙂", 150)));

    public static Gen<VotingMember> Member =>
        from id in Raw
        from name in Name
        from host in Gen.Elements(string.Empty, "10.0.0.1", "fe80::1%eth0", "a-host.example", new string('h', HostAndPort.HostLimitBytes))
        from port in Gen.Choose(1, ushort.MaxValue)
        from birth in Number
        select new VotingMember(new MemberId(Math.Max(1, id)), name, host, port, Math.Max(1, birth));

    public static Gen<Ballot> Any { get; } = Gen.OneOf(
        Wrap(from n in Number.ListOf(8) from since in Number from epoch in Epoch from ids in Raw.ListOf(4)
             from claimState in Gen.Elements(Enum.GetValues<ClaimState>())
             from metric in Gen.Elements(Enum.GetValues<VotingMetric>())
             from participation in Gen.Elements(Enum.GetValues<Participation>())
             select new Beat(
                 Header.From, Header.To, n[0], new TimeSpan(n[1]), new TimeSpan(n[2]), epoch,
                 new MemberId(ids[0]), claimState, new RosterStamp(n[3], n[4]),
                 new MemberId(ids[1]), metric, n[5], new FormationId(n[6], ids[2]), since, participation, ids[3])
             {
                 LostAfter = n[7] % 2 == 0 ? Beat.UsualLostAfter : new TimeSpan(n[7]),
             }),
        Wrap(from n in Number.ListOf(4) from epoch in Epoch from claimState in Gen.Elements(Enum.GetValues<ClaimState>())
             from members in Member.ListOf()
             from before in Raw.ListOf()
             let ordered = members.DistinctBy(m => m.Id).OrderBy(m => m.Id)
                 .Select((m, i) => new RosterEntry(m, (n[0] % 1000) + i)).ToImmutableArray()
             let former = before.Where(id => id != 0).Distinct().Order().Select(id => new MemberId(id)).ToImmutableArray()
             select new RosterUpdate(
                 Header.From, Header.To, n[0], new TimeSpan(n[1]), epoch, claimState,
                 new Roster(new RosterStamp(n[2], n[3]), ordered, former))),
        Wrap(from members in Member.ListOf() select new ContactList(Header.From, Header.To, [.. members])),
        Wrap(from epoch in Epoch from was in Flag from counter in Number select new Goodbye(Header.From, Header.To, epoch, was, counter)),
        Gen.Constant(new Ballot(new GoodbyeAcknowledged(Header.From, Header.To))),
        Wrap(from epoch in Epoch from why in Gen.Elements(Enum.GetValues<RejectionReason>()) from holder in Member from has in Flag
             select new Refusal(Header.From, Header.To, why, has ? holder : null, epoch)));

    private static Gen<VotingEpoch> Epoch =>
        from founded in Number from salt in Raw from counter in Number select new VotingEpoch(new FormationId(founded, salt), counter);

    private static Gen<Ballot> Wrap<T>(Gen<T> messages)
        where T : VotingMessage => messages.Select(message => new Ballot(message));
}
