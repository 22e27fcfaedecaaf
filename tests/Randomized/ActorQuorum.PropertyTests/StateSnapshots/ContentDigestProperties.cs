using System.Text;
using ActorQuorum.Etcd;
using ActorQuorum.Platform;
using ActorQuorum.StateMachine.Auth;
using ActorQuorum.StateMachine.Auth.Stored;
using ActorQuorum.StateMachine.Lsm;
using ActorQuorum.StateMachine.Mvcc;
using ActorQuorum.StateMachine.Views;
using ActorQuorum.Tests.Models;

namespace ActorQuorum.PropertyTests.StateSnapshots;

/// <summary>
/// Two states that differ in a single field must have different digests, and a lost key must have a name that an operator can type.
/// </summary>
internal static class ContentDigestProperties
{
    [PropertyTest("digest-sensitivity", seeds: 2)]
    public static void Each_field_of_the_state_changes_its_digest(ulong seed)
    {
        var random = new Random((int)seed);
        for (var round = 0; round < 10; round++)
        {
            var traits = Enum.GetValues<Trait>().ToDictionary(trait => trait, _ => random.Next(3));
            var digest = Digest(traits);
            Digest(traits).ShouldBe(digest);
            foreach (var (trait, value) in traits) Digest(new(traits) { [trait] = value + 1 }).ShouldNotBe(digest, $"{trait}");
        }

        for (var round = 0; round < 200; round++) CheckName(random);
    }

    private static string Digest(Dictionary<Trait, int> traits)
    {
        var lease = new Lease(1 + traits[Trait.Lease], 60 + traits[Trait.Ttl], traits[Trait.LeaseKeys]);
        var index = new KeyIndex { Leases = LeaseTable.Empty.Replace(lease with { RemainingMilliseconds = traits[Trait.TimeLeft] }) };
        index.Put([(byte)traits[Trait.Key]], new[] { (byte)traits[Trait.Value] }, 10 + traits[Trait.KeyRevision]);
        index.History.Close();
        var compacted = new CompactedRevision();
        compacted.Raise(traits[Trait.Compacted]);
        compacted.RaiseJournals(traits[Trait.Journals]);
        return ContentDigest.Compute(new(index.Freeze(), 50 + traits[Trait.Revision], compacted, 0, MemoryBudget.Unlimited)
        {
            Level = 2 + traits[Trait.Level],
            Gaps = RevisionGaps.None.Add(new(20 + traits[Trait.GapStart], 30 + traits[Trait.GapEnd])),
            Auth = AuthState.From(new() { Users = { new StoredUser { Name = $"{traits[Trait.User]}" } } }),
            Alarms = new([], [new(AlarmType.Nospace, (ulong)traits[Trait.Alarm])]),
            Writes = new()
            {
                Checksum = (ulong)traits[Trait.Writes], CheckpointChecksum = (ulong)traits[Trait.Seal], CheckpointIndex =
                    traits[Trait.SealIndex],
            },
        });
    }

    private static void CheckName(Random random)
    {
        var plain = "a" + random.GetString("aZ7/_.:+-=", random.Pick(0, 9, 199));
        LostKey.GetName(Encoding.UTF8.GetBytes(plain)).ShouldBe(plain);
        byte[] key = [random.Pick<byte>(32, 45, 61, 255), .. random.GetItems("a %"u8, random.Next(9))];
        var lost = new LostKey(KeyVersion.Put(key, null, 2, default), IsCurrent: true);
        lost.Name.ShouldStartWith($"%{key[0]:X2}");
        (IsNamed(lost.Name), IsNamed(plain), IsNamed(Encoding.UTF8.GetString(key))).ShouldBe((true, false, key[0] < 128));
        var count = random.Next(1, 20);
        LostKey.List([.. Enumerable.Repeat(key, count)]).ShouldEndWith(count > 10 ? $" and {count - 10} more" : lost.Name);

        bool IsNamed(string name) => lost.IsAmong(new HashSet<string> { name });
    }

    private enum Trait
    {
        Level, Revision, Compacted, Journals, GapStart, GapEnd, Key, Value, KeyRevision,
        Lease, Ttl, LeaseKeys, TimeLeft, User, Alarm, Writes, Seal, SealIndex,
    }
}
