using System.Collections.Immutable;
using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Core.Raft.Members;
using ActorQuorum.Core.Tests.Harness;
using ActorQuorum.Tests.Models;
using static ActorQuorum.Core.Tests.Harness.Changes;

namespace ActorQuorum.PropertyTests.Consensus;

/// <summary>
/// A log, a snapshot or a message must return the members and initial members that it was given, and malformed ones must be rejected.
/// </summary>
internal static class MembershipRecords
{
    [PropertyTest("membership-records", seeds: 2)]
    public static void Stored_and_sent_memberships_read_back_unchanged(ulong seed)
    {
        var random = new Random((int)seed);
        for (var run = 0; run < 300; run++)
        {
            Replay(random);
            Decode(random);
            Forward(random);
            Compare(random);
        }
    }

    private static void Replay(Random random)
    {
        var history = new MembershipHistory(Membership.Empty);
        List<(Entry Entry, Membership Members, ImmutableArray<Voter> Founders)> log = [(Logs.CreateEntry(0, 0), Membership.Empty, [])];
        var snapshot = SnapshotMetadata.None;
        for (var step = 1ul; step < 20; step++)
        {
            Check.SameItems(log[^1].Members.Members, history.Latest.Members);
            Check.SameItems(log[^1].Founders, history.Founders);
            var index = random.Next((int)snapshot.Index, log.Count);
            Check.SameItems(log[index].Members.Members, history.CommittedAt(index).Members);
            Check.Equal(index > 0, history.CommittedIndexAt(index) > 0);
            if (index > 0 && random.OneIn(4)) Compact(index);
            else Append(new(new(1), step));
        }

        void Compact(int index)
        {
            snapshot = snapshot.After([.. log[((int)snapshot.Index + 1)..(index + 1)].Select(each => each.Entry)]);
            Check.SameItems(log[index].Founders, snapshot.Founding);
            history.CompactedTo(index);
            if (random.OneIn(2))
            {
                log.RemoveAll(each => each.Entry.Index > index);
                history.Restart(snapshot);
            }

            history.SetFoundingMembership(Membership.Empty);
        }

        void Append(Voter self)
        {
            var disk = new DurableState(HardState.Initial, [.. log.Skip(1).Select(each => each.Entry)]) { Snapshot = snapshot };
            Check.SameItems(log[^1].Members.Members, disk.LatestMembership().Members);
            if (random.OneIn(8))
            {
                var alone = ClusterOfOne.Create(disk, self, new(new('n', random.Pick(1, 256)), ""));
                Check.AtLeast(alone.LastTerm, log[^1].Entry.Term + 1);
                Check.SameItems([self], alone.LatestMembership().Voters);
                Check.Equal(snapshot.Index > 0, alone.Snapshot.Founding.Contains(self));
                log.Add((alone.Entries[^1], alone.LatestMembership(), [self]));
            }
            else if (log.Count == 1 || random.OneIn(2))
            {
                var members = new Membership([self]).With([new(new(2), 0) { Session = log.Count }]);
                log.Add((CreateConfigEntry(log.Count, log.Count, members), members, log.Count == 1 ? [self] : log[^1].Founders));
            }
            else
            {
                log.Add(log[^1] with { Entry = Logs.CreateEntry(log.Count, log.Count) });
            }

            history.Appended(log[^1].Entry);
        }
    }

    private static void Decode(Random random)
    {
        var contact = new MemberContact(new('n', random.Pick(0, random.Next(16))), "");
        var hasVoters = !random.OneIn(8);
        var members = new Membership(CoreCluster.View(random.Pick(1, 1, 3, 64, 65)))
            .Select(member => member with { Contact = contact, IsVoter = hasVoters });
        var hasWrongId = random.OneIn(6);
        if (hasWrongId) members = members.With([members.Members[0] with { Id = CoreCluster.Id(random.Next(2)) }]);
        var isValid = hasVoters && !hasWrongId && members.Members.Length <= 64;
        var bytes = members.Encode();
        Check.Equal(isValid, MembershipEncoding.TryDecode(bytes, out var decoded));
        var founders = CoreCluster.View(random.Pick(0, 3, 64, 65));
        var snapshot = new SnapshotMetadata(1, 1, members, founders).Encode();
        Check.Equal(isValid && founders.Length <= 64, SnapshotMetadata.TryDecode(snapshot, out _));
        Check.That(!SnapshotMetadata.TryDecode(snapshot.AsSpan(0, random.Pick(random.Next(19), snapshot.Length - 1)), out _), snapshot);
        Check.That(SnapshotMetadata.TryDecode((SnapshotMetadata.None with { Index = random.Next() }).Encode(), out _));
        if (!isValid) return;
        Check.SameItems(members.Members, decoded.Members);
        Check.Equal(contact.Name.Length == 0 ? 1 : 2, SnapshotMetadata.ReadMembershipVersion(snapshot));
        Check.That(!MembershipEncoding.TryDecode(random.Pick<byte[]>([], bytes[..^1], [.. bytes, 0]), out _), bytes);
        Check.That(!MembershipEncoding.TryDecode(bytes.AsSpan(0, random.Next(16)), out _), bytes);
        if (bytes.Length % 16 == 0) return;
        bytes[random.Pick(0, 8)]++;
        Check.That(!MembershipEncoding.TryDecode(bytes, out _), "the marker and the version of the newer format are checked", bytes);
    }

    private static void Forward(Random random)
    {
        int[] ids = [.. Enumerable.Range(1, random.Pick(0, 2, 64, 65))];
        var bytes = random.Pick<MembershipChange>(Attach(ids), Learn(ids), Promote(ids), Detach(ids))
            .Encode();
        Check.Equal(ids.Length <= 64, MembershipChange.TryDecode(bytes, out _));
        var malformed = random.Pick<byte[]>(bytes[..^1], bytes[..Math.Min(3, bytes.Length - 1)], [.. bytes, 0]);
        Check.That(!MembershipChange.TryDecode(malformed, out _), malformed);
    }

    /// <summary>The core stores a state only if it differs, and takes a snapshot for restored data only if it binds nobody.</summary>
    private static void Compare(Random random)
    {
        var first = random.Next(16);
        var second = first ^ random.Pick(0, 1, 2, 4, 8);
        Check.Equal(first == second, CreateState(first).Equals(CreateState(second)));
        Check.Equal(first % 4 == second % 4, CreateSnapshot(first).Equals(CreateSnapshot(second)));
        Check.Equal(first is 1 or 3, CreateSnapshot(first).IsSeed);
        Check.Equal(first < 8, HardState.ComputeFingerprint(CreateState(first).Founding) == 0);

        static HardState CreateState(int bits) => new(bits & 1, CoreCluster.Id(bits & 2), (bits & 4) > 0, CoreCluster.View(bits & 8));

        static SnapshotMetadata CreateSnapshot(int bits) =>
            new(bits & 1, bits & 2, new([new Voter(new(1), (ulong)(bits & 4))]), CoreCluster.View(bits & 8));
    }
}
