using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.StateMachine.Index;
using ActorQuorum.StateMachine.Transactions;

namespace ActorQuorum.StateMachine.Appends;

/// <summary>
/// <see cref="CommandKind.NoteDelete"/>: records that a delete relies on the state of another cluster (docs/internals/journal-clusters.md,
/// "Restores"). A put could do the same, but a full store would refuse it. The answer is the new revision.
/// </summary>
/// <param name="Keys">The journal.</param>
/// <param name="Id">The persistence id.</param>
/// <param name="Cluster">The number of the cluster that had the id's slice.</param>
/// <param name="Revision">The revision of the note in that cluster. Zero in that note itself.</param>
internal sealed record DeleteNote(PersistenceKeys Keys, KeyName Id, long Cluster, long Revision)
{
    /// <summary>Returns null if the request is malformed.</summary>
    public static DeleteNote? Read(ReadOnlyMemory<byte> request)
    {
        try
        {
            var reader = new PackedReader(default, request.Span);
            var prefix = reader.Text();
            var id = reader.Name(request);
            var cluster = reader.Number();
            var revision = reader.Number();
            return reader.IsAtEnd && PersistenceKeys.IsName(prefix) ? new(new(prefix), id, cluster, revision) : null;
        }
        catch (InvalidDataException)
        {
            return null;
        }
    }

    public static (long Cluster, long Revision) Decode(KeyValue stored)
    {
        var reader = new PackedReader(stored);
        return (reader.Number(), reader.Number());
    }

    public PackedWriter Encode() => new PackedWriter().Text(Keys.Prefix).Bytes(Id.Span).Number(Cluster).Number(Revision);

    public WriteOutcome Apply(IKeyIndex index, long revision)
    {
        index.Put(Keys.Note(Id).Span, new PackedWriter().Number(Cluster).Number(Revision).Written.ToArray(), revision);
        return RevisionAnswer.Create(revision);
    }
}
