using ActorQuorum.Platform;
using ActorQuorum.PropertyTests.Commands;
using ActorQuorum.StateMachine;
using ActorQuorum.StateMachine.Views;
using ActorQuorum.Tests.Lsm;
using ActorQuorum.Tests.Models;

namespace ActorQuorum.PropertyTests.JournalState;

/// <summary>
/// A member whose keys are in index files must apply journal commands exactly like a member whose keys are in memory, although it
/// interrupts and undoes a command at each disk read.
/// </summary>
internal static class JournalOnDiskProperties
{
    [PropertyTest("journal-disk-equivalence", seeds: 1)]
    public static void Journal_commands_have_the_same_effect_on_disk_and_in_memory(ulong seed)
    {
        var random = new Random((int)seed);
        var maps = JournalSteps.CreateMaps();
        for (var round = 0; round < 15; round++)
        {
            var node = IndexFixture.Create();
            var plain = new KeyValueStore().Load();
            foreach (var (level, command) in new JournalLog(random, maps).Generate(FeatureLevel.Current, FeatureLevel.Current))
            {
                if (plain.Commands.GetLevel(command) > level) continue;
                node.Apply(command).ShouldEqual(plain.Apply(node.Index, command));
                if (random.OneIn(8)) node.Flush();
            }

            node.Digest.ShouldBe(ContentDigest.Compute(plain.View));
        }
    }
}
