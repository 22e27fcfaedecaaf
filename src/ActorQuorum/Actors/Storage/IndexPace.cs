using ActorQuorum.Commands;
using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Durability.Values;
using ActorQuorum.Replicas;
using ActorQuorum.StateMachine.Index;
using ActorQuorum.StateMachine.Operations;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.Actors.Storage;

/// <summary>
/// Keeps applying in step with the index files. While writing or merging them is behind, each change earns a pause that grows with the
/// square of the backlog. Applying stops only if the recent changes have twice their memory, or while a damaged index is replaced.
/// </summary>
internal sealed class IndexPace(ActorHost context, Replica node, SnapshotTrigger snapshots)
{
    /// <summary>Writes are slowed above this number of runs.</summary>
    public const int MaxRuns = 24;

    private const int MaxFullness = 2;
    private const int BacklogPerFullness = 4;
    private const int MaxFetchedEntries = 256;
    private const int MaxFetchedKeys = 1024;

    /// <summary>Shorter pauses add up until they are worth a wait.</summary>
    private static readonly TimeSpan s_minPause = TimeSpan.FromMilliseconds(20);

    private static readonly TimeSpan s_maxPause = TimeSpan.FromSeconds(1);

    private TimeSpan? _pausedUntil;
    private double _fullness;
    private long _fetchedIndex;
    private string? _loggedFailure;

    /// <summary>A follower with a damaged index must not get past the snapshot that it has asked for.</summary>
    public bool MustWait => node.View.State.View.Keys.HasFiles
        && ((_pausedUntil is { } until && context.Now + s_minPause < until)
            || (snapshots.IsCapturing && node.Store.IndexFullness >= MaxFullness)
            || (node.IsIndexDamaged && node.View.Core.Leader != node.Self && !node.ReportsDamagedIndex(node.View.Core.Leader)));

    private static TimeSpan GetPause(double addedBytes, int runs, double fullness, long bytesPerSecond)
    {
        var backlog = Math.Max(0, runs - MaxRuns) + (BacklogPerFullness * Math.Max(0, fullness - 1));
        return TimeSpan.FromSeconds(Math.Min(addedBytes * backlog * backlog / bytesPerSecond, s_maxPause.TotalSeconds));
    }

    public void OnSliceApplied()
    {
        var (store, before, runs) = (node.Store, _fullness, node.View.State.View.Index.Older.All.Length);
        if (runs == 0) return;
        _fullness = store.IndexFullness;
        var addedBytes = Math.Max(0, _fullness - before) * store.Values!.Options.IndexMemoryBytes;
        var pause = store.IndexFailure is null
            ? GetPause(addedBytes, runs, snapshots.IsCapturing ? _fullness : 0, node.Options.Log.MaintenanceRateBytes)
            : s_maxPause;
        _pausedUntil = pause == TimeSpan.Zero ? null : (_pausedUntil > context.Now ? _pausedUntil : context.Now) + pause;
        if (store.IndexFailure?.Message is not { } failure || failure == _loggedFailure) return;
        node.StorageLogger.LogWarning("{Node} cannot apply its next write, and keeps trying. {Cause}", node.Name, _loggedFailure = failure);
    }

    /// <summary>Extends the worker's job: it also caches the predecessors of the next puts, which then need no job.</summary>
    public Action AddFetching(Action work, IEnumerable<Entry> waiting)
    {
        var (index, first) = (node.View.State.View.Index, node.View.State.AppliedIndex + 2);
        if (!index.HasFiles || first <= _fetchedIndex) return work;
        List<Entry> next = [.. waiting.SkipWhile(entry => entry.Index < first).Take(MaxFetchedEntries)];
        return work + (() => Fetch(index, next));
    }

    private static List<ReadOnlyMemory<byte>> FindPuts(Entry entry)
    {
        if (entry.Kind != EntryKind.Command || !Command.TryDecode(entry.Payload, out var kind, out var request)) return [];
        if (kind == CommandKind.Put) return [request];
        if (kind != CommandKind.Txn || TxnFields.Parse(request, out var txn) is not null) return [];
        List<ReadOnlyMemory<byte>> puts = [];
        foreach (var operation in txn.Body.Success)
            if (operation.Kind == TxnOperationKind.Put && puts.Count < MaxFetchedKeys)
                puts.Add(operation.Request);
        return puts;
    }

    private void Fetch(KeyIndexRoot index, List<Entry> entries)
    {
        try
        {
            foreach (var (entry, put) in entries.SelectMany(FindPuts, (entry, put) => (entry, put)).Take(MaxFetchedKeys))
            {
                if (PutFields.Read(put, out var fields) is null) index.TryFind(fields.Key.Span, out _);
                _fetchedIndex = entry.Index;
            }
        }
        catch (ValueUnavailableException)
        {
            // The command itself will find the damage.
        }
    }
}
