using ActorQuorum.JournalFormats;

namespace ActorQuorum.Journals.Slicing;

/// <summary>
/// Creates the errors for a cluster of a multi-cluster journal that is not the one that the journal's map or the application's setup
/// expects, for example because it was restored, emptied or swapped with another. Each message names the remedy.
/// </summary>
/// <remarks>
/// The journal's map assigns slices (hash partitions of the persistence IDs) to clusters. A view (<c>JournalView</c>) is one version of the
/// map, and has a client for each cluster, called a part (<c>JournalPart</c>). A cluster's share is the key that stores its identity, its
/// slices and its map version.
/// </remarks>
internal static class ClusterErrors
{
    /// <summary>The cluster has no share, which is its stored identity and slice assignment in the journal.</summary>
    public static QuorumException NoShare(JournalPart part) => Reject(
        part, $"holds no part of the journal '{part.Keys.Prefix}'. It is another cluster, or was emptied, or was restored from a time "
        + $"before it joined. Check its endpoints. To continue without what it has lost, run {FormatAcceptCommand(part)}");

    public static QuorumException OtherJournal(JournalPart part) =>
        Reject(
            part, $"belongs to another journal with the key prefix '{part.Keys.Prefix}'. Check its endpoints. "
            + "After `aq journal restore`, restart this application");

    public static QuorumException Swapped(JournalPart part, JournalMap map, JournalShare found) => Reject(
        part, map.Find(found.Id) is >= 0 and var other
            ? $"is swapped: its endpoints lead to cluster '{map.Clusters[other].Name}'. Correct the setup"
            : "is swapped: its endpoints lead to a cluster that was never added. Correct the setup");

    public static QuorumException Restored(JournalPart part) => Reject(
        part, $"was restored, recovered or copied, and can lack events. "
        + $"If it replaces the former cluster, stop that one, and run {FormatAcceptCommand(part)}. "
        + "For a copy, use `aq journal restore --copy`");

    public static QuorumException Replaced(JournalPart part) => Reject(
        part, "was replaced while it was down, and these endpoints lead to the former cluster. Use the endpoints of its replacement. "
        + $"To go back, stop the replacement, and run {FormatAcceptCommand(part)} with the former endpoints");

    public static QuorumException ForeignData(JournalPart part) => Reject(
        part, $"has data with the key prefix '{part.Keys.Prefix}', but is not part of this journal. "
        + "Check that the clusters are not swapped");

    /// <summary>One of <paramref name="suspects"/> lacks events on which later events of a persistence ID build.</summary>
    public static QuorumException Hole(IEnumerable<JournalPart> suspects, long from, long to) => new(
        QuorumError.Refused,
        $"cluster {FormatNames(suspects)} lacks the events {from} to {to}, which later ones "
        + "build on. It was restored, or an erasure did not finish. Erase the ID, and import the events that it should have");

    public static QuorumException LostReplacement(IEnumerable<JournalPart> suspects, JournalPart former) => new(
        QuorumError.Refused,
        $"cluster {FormatNames(suspects)} was restored to a time before this ID deleted its old events or snapshots "
        + $"in cluster '{former.Name}'. "
        + "The snapshot that replaced them is lost. Erase the ID, and import the events that it should have");

    private static string FormatNames(IEnumerable<JournalPart> suspects) => string.Join(" or ", suspects.Select(part => $"'{part.Name}'"));

    private static string FormatAcceptCommand(JournalPart part) =>
        $"`aq journal accept {part.Name}{(part.Keys.Prefix == PersistenceKeys.DefaultPrefix ? "" : $" --key-prefix {part.Keys.Prefix}")}`";

    private static QuorumException Reject(JournalPart part, string problem) => new(QuorumError.Refused, $"cluster '{part.Name}' {problem}");
}
