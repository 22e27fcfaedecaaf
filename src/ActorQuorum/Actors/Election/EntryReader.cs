using System.Collections.Immutable;
using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Core.Raft.Turns;
using ActorQuorum.Platform.Threads;
using ActorQuorum.Replicas;
using Akka.Actor;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.Actors.Election;

/// <summary>
/// Reads the entries that the core no longer has in memory. It has its own thread, so that it delays neither the actors nor a flush.
/// The state machine and each follower have at most one read in the queue.
/// </summary>
internal sealed class EntryReader(ActorHost context, Replica node)
{
    private readonly Queue<LogRead> _reads = new();
    private IDiskThread? _thread;

    public void Add(LogRead read)
    {
        _reads.Enqueue(read);
        if (_reads.Count == 1) Start(read);
    }

    public void OnRead()
    {
        _reads.Dequeue();
        if (_reads.TryPeek(out var next)) Start(next);
    }

    private void Start(LogRead read)
    {
        ImmutableArray<Entry> entries = [];
        _thread ??= context.StartDisk("log-reader");
        _thread.Run(() => entries = Read(read), static () => { }, () => context.Election.Tell(new EntriesRead(read.Reader, entries)));
    }

    /// <summary>Damage stops the node only if it has not applied the entry yet. Otherwise a snapshot can replace the entry.</summary>
    private ImmutableArray<Entry> Read(LogRead read)
    {
        try
        {
            return node.Log.Read(group: 0, read.From, read.Last, node.Options.Limits.AppendSizeBytes);
        }
        catch (IOException damage) when (read.From <= node.View.State.AppliedIndex)
        {
            node.StorageLogger.LogError(
                "{Node} cannot read entry {Index} from its log, so it will send a snapshot instead. Check the disk. {Reason}",
                node.Name, read.From, damage.Message);
            context.Election.Tell(new EntryUnusable(read.From));
            context.Storage.Tell(new SnapshotNeeded(read.From));
            return [];
        }
    }
}
