using ActorQuorum.JournalFormats;

namespace ActorQuorum.PropertyTests.JournalLifecycle;

/// <summary>Gives clusters any version of a map directly.</summary>
internal static class PlantedMaps
{
    public static string[] Names { get; } = ["first", "b", "c"];

    public static PersistenceKeys Keys { get; } = new("j");

    public static JournalMap Create(long version, bool isForeign = false)
    {
        var clusters = Names.Select((name, number) => new JournalCluster(number + (isForeign ? 11 : 1), name, name)).ToList();
        return JournalMap.Create(clusters[0]).WithClusters(clusters).SkipVersions(version - 1);
    }

    public static void Plant(this FakeJournalCluster cluster, string name, JournalMap map, bool isRestored = false)
    {
        var raftId = (long)cluster.ClusterId + (isRestored ? 100 : 0);
        cluster.Put(Keys.Share, SliceAssignment.Create(map, map.Clusters[map.Find(name)].Id, raftId).Encode());
        cluster.Put(Keys.Map, map.Encode());
    }
}
