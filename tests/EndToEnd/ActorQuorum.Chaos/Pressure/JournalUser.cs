using ActorQuorum.Client;
using ActorQuorum.Commands;
using ActorQuorum.JournalFormats;
using ActorQuorum.Journals;
using ActorQuorum.Journals.PersistenceIds;
using ActorQuorum.Journals.Slicing;
using ActorQuorum.Journals.Writing;
using ActorQuorum.Proofs.Loads;

namespace ActorQuorum.Chaos.Pressure;

/// <summary>Writes and deletes events with the commands of the Akka.Persistence plugin.</summary>
internal sealed class JournalUser(int member) : IDisposable
{
    private static readonly PersistenceKeys s_keys = new("pressure");

    private readonly QuorumClient _client = new(PressureCluster.GetClientAddress(member));

    public async Task AppendAsync(LoadOperation.AppendEvents append, CancellationToken cancellationToken)
    {
        var highest = await GetHighestAsync(append.PersistenceId, cancellationToken);
        var payload = new Payload(SerializerId: 4, Manifest: "", new byte[append.EventBytes]);
        StoredEvent[] events = [.. Enumerable.Range(1, append.Events).Select(i => new StoredEvent(highest + i, 0, "", "", [], payload))];
        var write = new RecordWrite(append.PersistenceId, highest, cancellationToken);
        write.Add(events, (long)append.Events * append.EventBytes);
        await new RecordCommitter(_client.Store, s_keys).CommitAsync([write]);
        await write.Task;
    }

    public async Task DeleteAsync(LoadOperation.DeleteEvents delete, CancellationToken cancellationToken)
    {
        var last = await GetHighestAsync(delete.PersistenceId, cancellationToken) - delete.KeptEvents;
        await new IdDeleter(JournalRouter.ForOneCluster(_client.Store, s_keys), delete.PersistenceId, actor: null)
            .DeleteAsync(last, mayExceed: null, cancellationToken);
    }

    public void Dispose() => _client.Dispose();

    private async Task<long> GetHighestAsync(string persistenceId, CancellationToken cancellationToken)
    {
        var (head, _) = await new StoreReader(_client.Store).GetAsync(s_keys.Head(KeyName.Of(persistenceId)), cancellationToken);
        return Head.Decode(head);
    }
}
