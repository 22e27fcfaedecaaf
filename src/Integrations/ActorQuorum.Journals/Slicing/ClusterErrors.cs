using ActorQuorum.JournalFormats;

namespace ActorQuorum.Journals.Slicing;

/// <summary>
/// Creates the errors for a cluster of a multi-cluster journal that is not the one that the journal's map or the application's setup
/// expects, for example because it was restored, emptied or swapped with another. Each message names the remedy.
/// </summary>
internal static class ClusterErrors
{
    public static QuorumException NoAssignment(JournalClusterClient cluster) => Reject(
        cluster,
        $"holds no part of the journal '{cluster.Keys.Prefix}'. It is another cluster, or was emptied, or was restored from a time "
        + $"before it joined. Check its endpoints. To continue without what it has lost, run {FormatAcceptCommand(cluster)}");

    public static QuorumException OtherJournal(JournalClusterClient cluster) =>
        Reject(
            cluster, $"belongs to another journal with the key prefix '{cluster.Keys.Prefix}'. Check its endpoints. "
            + "After `aq journal restore`, restart this application");

    public static QuorumException Swapped(JournalClusterClient cluster, JournalMap map, SliceAssignment found)
    {
        var index = map.Find(found.Id);
        var actual = index >= 0 ? $"cluster '{map.Clusters[index].Name}'" : "a cluster that was never added";
        return Reject(cluster, $"is swapped: its endpoints lead to {actual}. Correct the setup");
    }

    public static QuorumException Restored(JournalClusterClient cluster) => Reject(
        cluster, $"was restored, recovered or copied, and can lack events. "
        + $"If it replaces the former cluster, stop that one, and run {FormatAcceptCommand(cluster)}. "
        + "For a copy, use `aq journal restore --copy`");

    public static QuorumException Replaced(JournalClusterClient cluster) => Reject(
        cluster, "was replaced while it was down, and these endpoints lead to the former cluster. Use the endpoints of its replacement. "
        + $"To go back, stop the replacement, and run {FormatAcceptCommand(cluster)} with the former endpoints");

    public static QuorumException ForeignData(JournalClusterClient cluster) => Reject(
        cluster, $"has data with the key prefix '{cluster.Keys.Prefix}', but is not part of this journal. "
        + "Check that the clusters are not swapped");

    /// <summary>One of <paramref name="suspects"/> lacks events on which later events of a persistence ID build.</summary>
    public static QuorumException Hole(IEnumerable<JournalClusterClient> suspects, long from, long to) => new(
        QuorumError.Refused,
        $"cluster {FormatNames(suspects)} lacks the events {from} to {to}, which later ones "
        + "build on. It was restored, or an erasure did not finish. Erase the ID, and import the events that it should have");

    public static QuorumException LostReplacement(IEnumerable<JournalClusterClient> suspects, JournalClusterClient former) => new(
        QuorumError.Refused,
        $"cluster {FormatNames(suspects)} was restored to a time before this ID deleted its old events or snapshots "
        + $"in cluster '{former.Name}'. "
        + "The snapshot that replaced them is lost. Erase the ID, and import the events that it should have");

    private static string FormatNames(IEnumerable<JournalClusterClient> suspects) =>
        string.Join(" or ", suspects.Select(cluster => $"'{cluster.Name}'"));

    private static string FormatAcceptCommand(JournalClusterClient cluster) =>
        $"`aq journal accept {cluster.Name}"
        + (cluster.Keys.Prefix == PersistenceKeys.DefaultPrefix ? "`" : $" --key-prefix {cluster.Keys.Prefix}`");

    private static QuorumException Reject(JournalClusterClient cluster, string problem) =>
        new(QuorumError.Refused, $"cluster '{cluster.Name}' {problem}");
}
