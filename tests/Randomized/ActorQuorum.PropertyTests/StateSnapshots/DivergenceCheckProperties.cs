using ActorQuorum.Commands;
using ActorQuorum.PropertyTests.Commands;
using ActorQuorum.StateMachine;
using ActorQuorum.StateMachine.Deduplication;
using ActorQuorum.StateMachine.Leases;
using ActorQuorum.StateMachine.Views;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.Tests.Lsm;
using ActorQuorum.Tests.Models;
using ActorQuorum.Tests.Values;

namespace ActorQuorum.PropertyTests.StateSnapshots;

/// <summary>Members compare hashes to find a divergent member. Every difference must show, and nothing else may raise an alarm.</summary>
internal sealed class DivergenceCheckProperties(Random random)
{
    private static readonly Func<int, ReadOnlyMemory<byte>>[] s_commands =
    [
        variant => StringCommands.Put($"new{variant}", ""),
        variant => StringCommands.Put("a", $"{variant}"),
        variant => StringCommands.Put("b", ValueFixture.Text($"{variant}", 100)),
        variant => StringCommands.Put("c", "", lease: variant),
        variant => Drive.Auth($"user add u{variant}"),
        variant => WriteEnvelope.AddKey(StringCommands.Put("d", "").Span, [(byte)variant]),
        variant => WriteEnvelope.AddNumber(StringCommands.Put("d", "").Span, new(1, variant, 0, 0)),
    ];

    [PropertyTest("divergence-detection", seeds: 2)]
    public static void Hashes_differ_exactly_when_the_members_do(ulong seed)
    {
        var test = new DivergenceCheckProperties(new((int)seed));
        for (var round = 0; round < 50; round++) test.CompareMembers();
    }

    private void CompareMembers()
    {
        var node = IndexFixture.Create();
        var other = new KeyValueStore().Load();
        var different = random.OneIn(3) ? null : random.Pick(s_commands);
        Apply(_ => LeaseRequests.Grant(1, 60));
        foreach (var command in s_commands.OrderBy(_ => random.Next())) Apply(command);
        Apply(_ => DeduplicationTables.EncodeForget(0, 0));
        var revision = other.Revision;
        if (random.OneIn(2)) other.Load(StringCommands.Put("a", "later"), StringCommands.Put("z", "later"));
        var hasFiles = random.OneIn(2);
        if (hasFiles) node.Flush();
        var expected = Hash(other.View, revision).ShouldNotBeNull();
        var view = node.Store.View;
        var own = Hash(view, revision).ShouldNotBeNull();
        (own == expected).ShouldBe(different is null);
        if (!hasFiles) return;

        // A store that compacts often must still get its hashes. Damage is reported in other ways.
        node.Compact();
        Hash(view, revision).ShouldBe(own);
        node.Files.BeforeRead = () => throw new IOException("The disk fails.");
        Hash(view, revision).ShouldBeNull();
        node.Values.Files.Indexes.Where(file => file.HasReaders).Select(file => file.Number).ShouldBeEmpty();

        void Apply(Func<int, ReadOnlyMemory<byte>> command)
        {
            node.Apply(command(0))!.Error.ShouldBeNull();
            other.Apply(node.Index, command(command == different ? 1 : 0)).Error.ShouldBeNull();
        }
    }

    private ulong? Hash(KeyValueView view, long revision)
    {
        using var scan = new DigestScan(view, revision);
        for (var steps = 1; scan.Advance(random.Next(1, 300)); steps++) scan.HashedBytes.ShouldBeInRange(steps, 700 * steps);
        return scan.Finish();
    }
}
