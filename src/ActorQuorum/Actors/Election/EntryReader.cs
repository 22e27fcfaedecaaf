using System.Collections.Immutable;
using ActorQuorum.Actors.Shared;
using ActorQuorum.Configuration;
using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Durability.Wal;
using ActorQuorum.Platform.Threads;
using ActorQuorum.Replicas;
using Akka.Actor;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.Actors.Election;

/// <summary>
/// Reads entries from the write-ahead log that the Raft core no longer has in memory, and sends them to the <see cref="ElectionActor"/>. It
/// has its own thread, so that it delays neither the actors nor a flush. The queue is bounded, because the state machine and each follower
/// have at most one read pending.
/// </summary>
internal sealed class EntryReader(ActorHost host, ReplicaView replica, LimitOptions limits, ILogStore log, ILogger logger)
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
        _thread ??= host.StartDiskThread("log-reader");
        _thread.Run(() => entries = Read(read), static () => { }, () => host.Election.Tell(new EntriesRead(read.Reader, entries)));
    }

    /// <summary>
    /// Reads the entries. If an entry is corrupt but already applied, this returns none and requests a snapshot to send in its place. If it
    /// is not applied yet, no snapshot can cover it, so the exception stops the node.
    /// </summary>
    private ImmutableArray<Entry> Read(LogRead read)
    {
        try
        {
            return log.Read(group: 0, read.From, read.Last, limits.AppendSizeBytes);
        }
        catch (IOException corruption) when (read.From <= replica.State.AppliedIndex)
        {
            logger.LogError(
                "{Node} cannot read entry {Index} from its log, so it will send a snapshot instead. Check the disk. {Reason}",
                replica.Name, read.From, corruption.Message);
            host.Election.Tell(new EntryUnusable(read.From));
            host.Storage.Tell(new SnapshotNeeded(read.From));
            return [];
        }
    }
}
