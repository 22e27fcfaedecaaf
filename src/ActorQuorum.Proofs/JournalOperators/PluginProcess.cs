using ActorQuorum.Journals.Ids;
using ActorQuorum.Journals.Slicing;
using ActorQuorum.Journals.Snapshots;
using ActorQuorum.StateMachine.Appends;

namespace ActorQuorum.Proofs.JournalOperators;

/// <summary>The journal and the snapshot store of one process.</summary>
internal sealed class PluginProcess
{
    /// <summary>Larger states have chunks.</summary>
    private const int ChunkBytes = 48;

    /// <param name="keys">The journal, and the snapshot store if it has its own prefix.</param>
    /// <param name="route">Creates a router.</param>
    public PluginProcess(PersistenceKeys[] keys, Func<PersistenceKeys, JournalRouter> route)
    {
        Routers = Array.ConvertAll(keys, next => route(next));
        Writer = new(Journal);
        Snapshots = new(Routers[^1], ChunkBytes, _ => Journal);
    }

    public JournalRouter[] Routers { get; }

    public JournalRouter Journal => Routers[0];

    public SlicedWriter Writer { get; }

    public SlicedSnapshots Snapshots { get; }

    public Task<ErasedId> EraseAsync(string id, CancellationToken cancellationToken) =>
        new IdEraser(Journal, id) { Snapshots = Routers.ElementAtOrDefault(1) }.EraseAsync(waitsForFiles: false, cancellationToken);
}
