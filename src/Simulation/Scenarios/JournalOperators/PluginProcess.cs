using ActorQuorum.JournalFormats;
using ActorQuorum.Journals.PersistenceIds;
using ActorQuorum.Journals.Slicing;
using ActorQuorum.Journals.Snapshots;

namespace ActorQuorum.Proofs.JournalOperators;

/// <summary>The journal and snapshot store plugins of one simulated application process in <see cref="JournalOperatorRun"/>.</summary>
internal sealed class PluginProcess
{
    /// <summary>Snapshots larger than this are split into chunks. The size is tiny so that chunking is exercised.</summary>
    private const int ChunkBytes = 48;

    /// <param name="keys">The key prefix of the journal, followed by that of the snapshot store if it differs.</param>
    /// <param name="route">Creates the router, which finds the cluster of a persistence ID, for a key prefix.</param>
    public PluginProcess(PersistenceKeys[] keys, Func<PersistenceKeys, JournalRouter> route)
    {
        Routers = Array.ConvertAll(keys, prefix => route(prefix));
        Writer = new(Journal);
        Snapshots = new(Routers[^1], ChunkBytes, _ => Journal);
    }

    public JournalRouter[] Routers { get; }

    public JournalRouter Journal => Routers[0];

    public MultiClusterWriter Writer { get; }

    public MultiClusterSnapshots Snapshots { get; }

    public Task<ErasedId> EraseAsync(string id, CancellationToken cancellationToken) =>
        new IdEraser(Journal, id) { Snapshots = Routers.ElementAtOrDefault(1) }.EraseAsync(waitsForFiles: false, cancellationToken);
}
