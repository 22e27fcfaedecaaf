using ActorQuorum.Platform;
using ActorQuorum.Searches.Commands;
using ActorQuorum.StateMachine;
using ActorQuorum.StateMachine.Views;
using ActorQuorum.Tests.IndexFiles;
using ActorQuorum.Tests.Searches;

namespace ActorQuorum.Searches.Appends;

/// <summary>
/// A member whose keys are in files must apply the steps of a journal as a member with all keys in memory does. It interrupts a step
/// at each read from the disk, and must undo the first part.
/// </summary>
internal static class StoredStepSearch
{
    [SearchKind("storedsteps", seeds: 1)]
    public static void Run(ulong seed)
    {
        var random = new Random((int)seed);
        var maps = JournalSteps.CreateMaps();
        for (var life = 0; life < 15; life++)
        {
            var rig = IndexRig.Create();
            var plain = new KeyValueStore().Load();
            foreach (var (level, command) in new JournalLog(random, maps).Draw(FeatureLevel.Current, FeatureLevel.Current))
            {
                if (plain.Commands.GetLevel(command) > level) continue;
                rig.Apply(command).ShouldEqual(plain.Apply(rig.Index, command));
                if (random.OneIn(8)) rig.Flush();
            }

            rig.Digest.ShouldBe(ContentDigest.Compute(plain.View));
        }
    }
}
