namespace ActorQuorum.JournalFormats;

/// <summary>
/// A journal step that makes a cluster restored from a backup part of a new, independent journal, by giving it a new ID and a new
/// <see cref="JournalMap"/>. The original journal's clusters then reject any request that is meant for the copy. The step fails on a
/// cluster that has not been restored.
/// </summary>
/// <param name="FormerId">The <see cref="JournalCluster.Id"/> in the backup.</param>
/// <param name="Id">This cluster's ID in the new map.</param>
/// <param name="Map">The new map.</param>
internal sealed record DetachRestoredClusterStep(long FormerId, long Id, JournalMap Map) : IJournalStep
{
    public const int Kind = 5;

    public static DetachRestoredClusterStep Read(ref PackedReader reader) =>
        new(reader.FixedNumber(), reader.FixedNumber(), JournalMap.Decode(default, reader.Bytes()));

    public void WriteTo(PackedWriter request) => request.Number(Kind).FixedNumber(FormerId).FixedNumber(Id).Bytes(Map.Encode());
}
