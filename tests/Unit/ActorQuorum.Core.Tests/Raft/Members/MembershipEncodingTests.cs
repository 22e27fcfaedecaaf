using System.Collections.Immutable;
using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Core.Raft.Members;
using ActorQuorum.Core.Tests.Harness;
using static ActorQuorum.Core.Tests.Harness.Changes;

namespace ActorQuorum.Core.Tests.Raft.Members;

[Trait("Row", "CO-3")]
public sealed class MembershipEncodingTests
{
    private static readonly Membership Rich = new((ImmutableArray<ClusterMember>)
    [
        new(CoreCluster.Id(1), 1000) { IsVoter = true, IsOutgoing = true, Contact = new("eins", "eins:7101", "eins:2379") },
        new(CoreCluster.Id(2), ulong.MaxValue) { IsOutgoing = true },
        new(CoreCluster.Id(7), 0) { Session = 12, Timeout = TimeSpan.FromMinutes(3), Contact = new("größer", "[::1]:1", "") },
    ]);

    [Fact]
    public void A_configuration_round_trips()
    {
        foreach (var membership in new[] { Rich, new Membership(CoreCluster.View(3)), Joint([1, 2], [2, 3]) })
            Membership.Decode(membership.Encode()).Members.ShouldBe(membership.Members);
    }

    [Fact]
    public void A_configuration_without_newer_fields_has_the_old_encoding()
    {
        var bytes = new Membership(CoreCluster.View(2)).Encode();
        Convert.ToHexString(bytes).ShouldBe("0100000000000000E8030000000000000200000000000000D007000000000000");
    }

    [Fact]
    public void A_change_round_trips()
    {
        MembershipChange[] changes =
        [
            Attach(4, 5), Attach(), Learn(6), Promote(1, 2), Detach(3), new UpdateContact(CoreCluster.Id(1), new("a", "b:1", "")),
        ];
        foreach (var change in changes)
        {
            MembershipChange.TryDecode(change.Encode(), out var read).ShouldBeTrue();
            read!.Encode().ShouldBe(change.Encode());
            read.GetType().ShouldBe(change.GetType());
        }

        MembershipChange.TryDecode(Attach(4).Encode(), out var attach).ShouldBeTrue();
        var found = attach.ShouldBeOfType<AttachMembers>();
        found.Timeout.ShouldBe(AttachTimeout);
        found.Newcomers.ShouldBe(Attach(4).Newcomers);
    }

    [Fact]
    public void Snapshot_metadata_round_trips()
    {
        SnapshotMetadata[] samples = [SnapshotMetadata.None, new(9, 4, Rich, CoreCluster.View(3)), new(9, 4, Membership.Empty, [])];
        foreach (var metadata in samples)
        {
            SnapshotMetadata.TryDecode(metadata.Encode(), out var read).ShouldBeTrue();
            (read.Index, read.Term).ShouldBe((metadata.Index, metadata.Term));
            read.Membership.Members.ShouldBe(metadata.Membership.Members);
            read.Founding.ShouldBe(metadata.Founding);
        }
    }

    [Fact]
    public void Snapshot_metadata_is_updated_by_each_applied_entry()
    {
        var founders = CreateConfigEntry(1, 1, new(CoreCluster.View(3)));
        var grown = CreateConfigEntry(3, 2, Rich);
        var metadata = SnapshotMetadata.None.After([founders, Logs.CreateEntry(2, 1)]).After([grown, Logs.CreateEntry(4, 3)]).After([]);
        (metadata.Index, metadata.Term).ShouldBe((4, 3));
        metadata.Membership.Members.ShouldBe(Rich.Members);
        metadata.Founding.ShouldBe(CoreCluster.View(3));
        Should.Throw<InvariantViolationException>(() => metadata.After([Logs.CreateEntry(6, 3)]));
    }

    [Fact]
    public void Truncated_bytes_are_rejected()
    {
        var configuration = Rich.Encode();
        var change = Attach(4, 5).Encode();
        var metadata = new SnapshotMetadata(9, 4, Rich, CoreCluster.View(3)).Encode();
        for (var length = 0; length < configuration.Length; length++)
            MembershipEncoding.TryDecode(configuration.AsSpan(0, length), out _).ShouldBeFalse();
        for (var length = 0; length < change.Length; length++)
            MembershipChange.TryDecode(change.AsSpan(0, length), out _).ShouldBeFalse();
        for (var length = 1; length < 16; length++)
            SnapshotMetadata.TryDecode(metadata.AsSpan(0, metadata.Length - length), out _).ShouldBeFalse();
        MembershipEncoding.TryDecode([.. configuration, 0], out _).ShouldBeFalse("there is a trailing byte");
        MembershipChange.TryDecode([.. change, 0], out _).ShouldBeFalse();
    }

    [Theory]
    [Trait("Kind", "search")]
    [InlineData(11)]
    public void Decoding_corrupted_bytes_never_throws(ulong seed)
    {
        var random = new SplitMix64(seed);
        for (var round = 0; round < 20_000; round++)
        {
            byte[][] all =
            [
                Rich.Encode(), new Membership(CoreCluster.View(2)).Encode(), Attach(4, 5).Encode(),
                new SnapshotMetadata(9, 4, Rich, CoreCluster.View(3)).Encode(),
            ];
            foreach (var bytes in all)
            {
                for (var flips = random.Below(4); flips >= 0; flips--) bytes[random.Below(bytes.Length)] = (byte)random.Next();
                var input = random.Below(4) > 0 ? bytes : [.. bytes.Append<byte>(0).Take((int)random.Below(bytes.Length + 2))];
                if (MembershipChange.TryDecode(input, out var change)) (change!.Encode().Length >= input.Length).ShouldBeTrue();
                if (SnapshotMetadata.TryDecode(input, out var metadata)) (metadata is { Index: >= 0, Term: >= 0 }).ShouldBeTrue();
                if (!MembershipEncoding.TryDecode(input, out var membership)) continue;
                membership.Voters.ShouldNotBeEmpty();
                var ids = membership.Members.Select(member => member.Id).Prepend(MemberId.None).ToList();
                (ids.SequenceEqual(ids.Distinct().Order()) && membership.Encode().Length >= input.Length).ShouldBeTrue();
            }
        }
    }

    [Fact]
    public void Unsorted_repeated_or_missing_voters_are_rejected()
    {
        var one = new ClusterMember(CoreCluster.Id(1), 1) { IsVoter = true };
        var two = new ClusterMember(CoreCluster.Id(2), 2) { Session = 5 };
        CanDecode(one, two).ShouldBeTrue();
        CanDecode(two, one).ShouldBeFalse();
        CanDecode(one, one with { Session = 5 }).ShouldBeFalse();
        CanDecode(two).ShouldBeFalse("there is no voter");
        CanDecode(two with { Id = MemberId.None, IsVoter = true }).ShouldBeFalse();
        MembershipEncoding.TryDecode(new byte[16], out _).ShouldBeFalse();
    }

    [Fact]
    public void Too_many_members_are_rejected()
    {
        var members = Enumerable.Range(1, Membership.MaxMembers + 1).Select(n => new Voter(CoreCluster.Id(n), 1)).ToList();
        MembershipEncoding.TryDecode(new Membership([.. members]).Encode(), out _).ShouldBeFalse();
        MembershipEncoding.TryDecode(new Membership([.. members.Take(Membership.MaxMembers)]).Encode(), out _).ShouldBeTrue();
        MembershipChange.TryDecode(Promote([.. Enumerable.Range(1, Membership.MaxMembers + 1)]).Encode(), out _).ShouldBeFalse();
    }

    private static bool CanDecode(params ClusterMember[] members) =>
        MembershipEncoding.TryDecode(new Membership([.. members]).Encode(), out _);
}
