using System.Collections.Immutable;
using ActorQuorum.Core;

namespace ActorQuorum.JournalFormats;

/// <summary>An era: a range of journal offsets that one Raft cluster has issued without a loss of history in between.</summary>
/// <param name="Marker">
/// A number from 1,025 to 2,047 that the append command embeds in bits 21 to 31 of each offset of this era. Zero for the time before the
/// first append command.
/// </param>
/// <param name="First">The first offset.</param>
/// <param name="Last">The last offset.</param>
/// <param name="HasUnmarked">
/// Whether this era also has events from plain transactions, whose offsets have a number up to 1,024 in place of the marker.
/// </param>
internal readonly record struct OffsetEra(int Marker, long First, long Last, bool HasUnmarked)
{
    public bool MayHaveIssued(long offset)
    {
        if (offset < First) return false;
        var marker = Epoch.GetMarker(offset);
        return marker > Epoch.MaxRevisions ? marker == Marker : HasUnmarked;
    }
}

/// <summary>
/// Records which offsets an Akka.Persistence journal has issued, so that a query can detect an offset from another journal or from history
/// that a restore has lost.
/// </summary>
/// <remarks>
/// After a restore or a start from copied data directories, the journal begins a new era and embeds a new marker in its offsets. A lost
/// offset is therefore never issued again.
/// </remarks>
/// <param name="ClusterId">The cluster of the last era.</param>
/// <param name="Eras">The eras, oldest first.</param>
internal sealed record IssuedOffsets(long ClusterId, ImmutableArray<OffsetEra> Eras)
{
    /// <summary>
    /// A cluster that starts from copied data directories skips more revisions than this, unless its previous jump was less than 500
    /// seconds ago. This reveals a skip that the store no longer remembers.
    /// </summary>
    public const long MinSkippedRevisions = 50_000_000;

    private const int MaxEras = 256;

    /// <summary>The number of possible markers, 1,025 to 2,047.</summary>
    private const int MarkerCount = Epoch.MaxRevisions - 1;

    public long Last => Eras is [.., var era] ? era.Last : 0;

    /// <summary>
    /// The leader's time of the first append command after events were written with a plain transaction. Zero if there was no such
    /// transaction recently, and null if the last write was itself a transaction.
    /// </summary>
    public long? MixedAt { get; private init; } = 0;

    /// <summary>
    /// Decodes the values of <see cref="PersistenceKeys.Eras"/> and <see cref="PersistenceKeys.LastWrite"/>. Pass an empty value for a
    /// missing key.
    /// </summary>
    /// <exception cref="InvalidDataException">A value is corrupt.</exception>
    public static IssuedOffsets Decode(
        PersistenceKeys keys, ReadOnlySpan<byte> erasValue, ReadOnlySpan<byte> lastWrite, long lastRevision, Epoch epoch)
    {
        if (lastWrite.IsEmpty) return new(0, []);
        var clusterId = 0L;
        List<OffsetEra> eras = [];
        if (!erasValue.IsEmpty)
        {
            var list = new PackedReader(keys.Eras.Span, erasValue);
            clusterId = list.FixedNumber();
            while (!list.IsAtEnd && eras.Count < MaxEras)
                eras.Add(new(Marker: (int)list.Number(), First: list.Number(), Last: list.Number(), HasUnmarked: list.Number() != 0));
        }

        // A journal without stored eras has been written only by transactions, which form one era without a marker.
        if (eras.Count == 0) eras.Add(new(Marker: 0, First: 1, Last: 0, HasUnmarked: true));
        var reader = new PackedReader(keys.LastWrite.Span, lastWrite);

        // An append command stores its last offset in the last-write key, whereas a transaction stores no fields.
        var isAppend = !reader.IsAtEnd;
        var last = isAppend ? reader.Number() : GetLastOfTransaction(lastRevision, epoch);
        eras[^1] = eras[^1] with { Last = last, HasUnmarked = eras[^1].HasUnmarked || !isAppend };
        return new(clusterId, [.. eras]) { MixedAt = isAppend ? reader.Number() : null };
    }

    /// <summary>
    /// Whether this journal can have issued the offset and still has that part of its history. Zero, the start of every journal, always
    /// qualifies.
    /// </summary>
    public bool Contains(long offset) => offset == 0 || Eras.Any(era => era.MayHaveIssued(offset) && offset <= era.Last);

    /// <summary>Returns the last offset of the era that <paramref name="offset"/> belongs to, or zero if there is no such era.</summary>
    public long FindEndOfEra(long offset) => Eras.LastOrDefault(era => era.MayHaveIssued(offset)).Last;

    /// <summary>
    /// Returns a marker that no era uses. The seed makes it unlikely that another journal or another restore picks the same one.
    /// </summary>
    public int ChooseMarker(ulong seed)
    {
        Invariant.Check(Eras.Length < MarkerCount, $"{Eras.Length} eras must leave a mark unused");
        return Enumerable.Range((int)(seed % MarkerCount), MarkerCount)
            .Select(number => Epoch.MaxRevisions + 1 + (number % MarkerCount))
            .First(marker => Eras.All(era => era.Marker != marker));
    }

    public IssuedOffsets BeginEra(long clusterId, long first) =>
        new(clusterId, [.. Eras.TakeLast(MaxEras - 1), new(Epoch.GetMarker(first), first, first, HasUnmarked: false)]);

    /// <summary>Encodes the eras without the last offset of the current one, which changes with every write.</summary>
    public byte[] EncodeEras()
    {
        var writer = new PackedWriter().FixedNumber(ClusterId);
        foreach (var (i, era) in Eras.Index())
            writer.Number(era.Marker).Number(era.First).Number(i < Eras.Length - 1 ? era.Last : 0).Number(era.HasUnmarked ? 1 : 0);
        return writer.Written.ToArray();
    }

    /// <summary>
    /// Returns the highest offset that a transaction at <paramref name="revision"/> can have issued. An epoch is a group of consecutive
    /// writes, whose number forms the upper bits of an offset. If the current epoch began after the transaction, the result is the end of
    /// the previous epoch.
    /// </summary>
    private static long GetLastOfTransaction(long revision, Epoch epoch) => revision < epoch.Start
        ? Epoch.ToOffset(epoch.Number - 1, Epoch.MaxRevisions, Epoch.PositionMask)
        : Epoch.ToOffset(epoch.Number, Math.Min(revision - epoch.Start, Epoch.MaxRevisions), Epoch.PositionMask);
}
