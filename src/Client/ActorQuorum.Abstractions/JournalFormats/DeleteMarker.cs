using ActorQuorum.Commands;
using ActorQuorum.Etcd;

namespace ActorQuorum.JournalFormats;

/// <summary>
/// The request of <see cref="CommandKind.NoteDelete"/>, which records a deletion of Akka.Persistence events in a journal that is sharded
/// over several clusters. The response is the new revision.
/// </summary>
/// <remarks>
/// After a persistence ID has moved from cluster A to cluster B, its actor can save a snapshot in B and then delete its old events in A.
/// Restoring B from a backup would lose that snapshot. Both clusters therefore get a marker key, so that a recovery can detect the loss: A
/// has a marker that B lacks. A plain put is not used, because a full store would reject it.
/// </remarks>
/// <param name="Keys">The key layout of the journal.</param>
/// <param name="Id">The persistence ID.</param>
/// <param name="Cluster">The number of cluster B, which owned the persistence ID at the time of the delete.</param>
/// <param name="Revision">In cluster A, the revision of B's marker. In cluster B, zero.</param>
internal sealed record DeleteMarker(PersistenceKeys Keys, KeyName Id, long Cluster, long Revision)
{
    /// <summary>Returns null if the request is malformed.</summary>
    public static DeleteMarker? Read(ReadOnlyMemory<byte> request) => PackedReader.TryParse<DeleteMarker>(
        request, static (ref reader) => new(reader.Keys(), reader.Name(), reader.Number(), reader.Number()));

    public static (long Cluster, long Revision) Decode(KeyValue stored)
    {
        var reader = new PackedReader(stored);
        return (reader.Number(), reader.Number());
    }

    public byte[] EncodeValue() => new PackedWriter().Number(Cluster).Number(Revision).Written.ToArray();

    public PackedWriter Encode() => new PackedWriter().Text(Keys.Prefix).Bytes(Id.Span).Number(Cluster).Number(Revision);
}
