using System.Collections.Immutable;
using ActorQuorum.AkkaHosting.Persistence.Access;
using ActorQuorum.AkkaHosting.Persistence.Snapshots;
using ActorQuorum.Journals.PersistenceIds;
using ActorQuorum.Scheduling;
using Akka.Actor;
using Akka.Configuration;
using Akka.Event;
using Akka.Persistence;
using Akka.Persistence.Journal;

namespace ActorQuorum.AkkaHosting.Persistence.Journal;

/// <summary>
/// The Akka.Persistence journal plugin that stores events in ActorQuorum. HOCON names this class. It adapts Akka's plugin API to
/// <see cref="JournalWriter"/> for writes, <see cref="IdRecovery"/> for replays and <see cref="IdDeleter"/> for deletes.
/// </summary>
/// <remarks>
/// It intercepts its messages to learn which actor sent each request, because the plugin API passes only a persistence ID, and to respond
/// through <see cref="DirectReplies"/> when the journal has several clusters.
/// </remarks>
internal sealed class QuorumJournal : AsyncWriteJournal
{
    /// <summary>
    /// Shares the state of one recovery between <c>ReadHighestSequenceNrAsync</c> and <c>ReplayMessagesAsync</c>. It is an async local
    /// because Akka calls the second method after an await.
    /// </summary>
    private static readonly AsyncLocal<Replay?> s_replay = new();

    private readonly ExtendedActorSystem _system = (ExtendedActorSystem)Context.System;

    /// <summary>Created on first use, so that the persistent actors receive a configuration error instead of a timeout.</summary>
    private readonly Lazy<JournalWriter> _writer;

    private readonly PluginSettings _settings;
    private readonly RetentionMonitor _retention = new(Context.GetLogger());

    /// <summary>
    /// Holds each delete while it waits for its actor's saves. It cannot wait in <see cref="PluginConnections.Deletes"/>, because a save
    /// can be queued behind a delete of snapshots that needs that queue.
    /// </summary>
    private readonly PersistenceIdQueue _deletes = new();

    /// <summary>Whether the current message comes from code that writes without a persistent actor, such as a migration.</summary>
    private bool _isImport;

    /// <summary>The actor that the current write or delete comes from.</summary>
    private IActorRef? _requester;

    /// <summary>Null until the journal has several clusters.</summary>
    private DirectReplies? _replies;

    public QuorumJournal(Config config)
    {
        _settings = new(config, PluginSettings.JournalSection);
        _writer = new(() => JournalWriter.Open(_system, _settings), LazyThreadSafetyMode.PublicationOnly);
    }

    public override Task<PersistenceHealthCheckResult> CheckHealthAsync(CancellationToken cancellationToken = default) =>
        PluginHealth.CheckAsync(_system, _settings, base.CheckHealthAsync(cancellationToken), cancellationToken);

    public override async Task<long> ReadHighestSequenceNrAsync(
        string persistenceId, long fromSequenceNr, CancellationToken cancellationToken)
    {
        try
        {
            // A restarted actor must see the writes that its predecessor left in progress.
            await _writer.Value.WaitAsync(persistenceId).ConfigureAwait(false);
            var highest = (await BeginRecoveryAsync(persistenceId, cancellationToken).ConfigureAwait(false)).HighestSequenceNr;

            // In a recovery, Akka passes the snapshot's sequence number. If the snapshot is ahead of the journal, allow the actor to
            // continue after it.
            if (fromSequenceNr > highest) _writer.Value.Gaps.Add(persistenceId, writerGuid: null, fromSequenceNr + 1, highest);
            return highest;
        }
        catch (QuorumException e)
        {
            throw StoreFailure.Explain(e, "read the highest sequence number", persistenceId);
        }
    }

    public override async Task ReplayMessagesAsync(
        IActorContext context, string persistenceId, long fromSequenceNr, long toSequenceNr, long max,
        Action<IPersistentRepresentation> recoveryCallback)
    {
        if (max <= 0) return;
        try
        {
            var recovery = s_replay.Value?.Recovery
                ?? await BeginRecoveryAsync(persistenceId, CancellationToken.None).ConfigureAwait(false);
            var pages = recovery.ReplayAsync(fromSequenceNr, Math.Min(toSequenceNr, recovery.HighestSequenceNr), CancellationToken.None);
            await foreach (var page in pages.ConfigureAwait(false))
            {
                foreach (var stored in page)
                {
                    try
                    {
                        recoveryCallback(new Persistent(
                            stored.Deserialize(_system, persistenceId), stored.SequenceNr, persistenceId, stored.Manifest, isDeleted: false,
                            sender: null, stored.WriterGuid, stored.Timestamp));
                    }
                    catch (Exception e)
                    {
                        var offset = await recovery.FindOffsetAsync(stored.SequenceNr).ConfigureAwait(false);
                        throw new UnreadableEventException(persistenceId, stored.SequenceNr, offset, e).WrapIfCorrupt(stored);
                    }

                    if (--max == 0) return;
                }
            }
        }
        catch (QuorumException e)
        {
            throw StoreFailure.Explain(e, "replay the events", persistenceId);
        }
    }

    protected override bool AroundReceive(Receive receive, object message)
    {
        if (message is ReplayMessages replay) return BeginReplay(receive, replay);
        _requester = (message as WriteMessages)?.PersistentActor ?? (message as DeleteMessagesTo)?.PersistentActor;
        _isImport = !Incarnations.MayBePersistent(_requester);

        // The base class handles everything except the writes of a journal that is sharded over several clusters. Only such a journal has a
        // Map, which assigns persistence IDs to clusters.
        if (message is not WriteMessages write || !_writer.IsValueCreated || _writer.Value.Router.Topology?.Map is null)
            return _replies?.TryHandle(message) == true || base.AroundReceive(receive, message);
        if (_replies is null)
        {
            _replies = new(Self);
            base.AroundReceive(receive, _replies.CreateLastQueuedWrite());
        }

        _replies.Add(write, WriteDirectlyAsync(write));
        return true;
    }

    protected override Task<IImmutableList<Exception?>?> WriteMessagesAsync(
        IEnumerable<AtomicWrite> messages, CancellationToken cancellationToken) =>
        _writer.Value.WriteAsync(messages, _requester, _isImport, cancellationToken);

    protected override async Task DeleteMessagesToAsync(string persistenceId, long toSequenceNr, CancellationToken cancellationToken)
    {
        // A delete normally must not go beyond the last stored event (the head). That is allowed only for an import, for "delete all"
        // (long.MaxValue), or up to a number that the actor has legitimately skipped (see SequenceGaps).
        var mayBeAhead = _isImport || toSequenceNr == long.MaxValue;
        var requester = _requester;
        var writer = _writer.Value;
        var router = writer.Router;
        var actor = Incarnations.Find(requester, persistenceId) is { } known && known.Journal == router ? known : null;
        var connections = PluginConnections.Of(_system);
        var written = writer.WaitAsync(persistenceId);
        var saves = SnapshotSaves.Find(requester)?.AskHasLatestFailedAsync(cancellationToken);
        try
        {
            await _deletes.RunAsync(persistenceId, async () =>
            {
                var followsFailedSave = saves is not null && await saves.ConfigureAwait(false);
                return await connections.Deletes.RunAsync(persistenceId, () => DeleteAsync(followsFailedSave)).ConfigureAwait(false);
            }).ConfigureAwait(false);
            _retention.OnDeleted(router, persistenceId);
        }
        catch (QuorumException e)
        {
            await connections.LostState.OnFailedAsync(requester, actor, e, cancellationToken).ConfigureAwait(false);
            throw StoreFailure.Explain(e, "delete the events", persistenceId);
        }

        async Task<bool> DeleteAsync(bool followsFailedSave)
        {
            await written.ConfigureAwait(false);
            if (followsFailedSave && actor is not null) RequireSnapshot(actor, Math.Min(toSequenceNr, actor.Head));
            await new IdDeleter(router, persistenceId, actor).DeleteAsync(
                toSequenceNr, head => mayBeAhead || writer.Gaps.Contains(persistenceId, head, toSequenceNr), cancellationToken)
                .ConfigureAwait(false);
            return true;
        }
    }

    private static void RequireSnapshot(Incarnation actor, long deleteTo)
    {
        if (deleteTo <= (actor.Snapshot?.SequenceNr ?? 0)) return;
        throw new QuorumException(
            QuorumError.Refused,
            $"the actor's latest snapshot was not saved, and no other snapshot replaces the events up to {deleteTo}. "
            + "Delete events only after SaveSnapshotSuccess. To discard the actor's state, erase the persistence ID");
    }

    private bool BeginReplay(Receive receive, ReplayMessages message)
    {
        s_replay.Value = new(Incarnations.BeginReplay(message.PersistentActor, message.PersistenceId));
        try
        {
            return base.AroundReceive(receive, message);
        }
        finally
        {
            s_replay.Value = null;
        }
    }

    private async Task<IdRecovery> BeginRecoveryAsync(string persistenceId, CancellationToken cancellationToken)
    {
        var replay = s_replay.Value ?? new(new(persistenceId));

        // An actor without a snapshot rebuilds its state from whichever events remain, so first wait for any deletes that it requested
        // before it restarted.
        if (replay.Actor.Snapshot is null)
        {
            await _deletes.WaitAsync(persistenceId).ConfigureAwait(false);
            await PluginConnections.Of(_system).Deletes.WaitAsync(persistenceId).ConfigureAwait(false);
        }

        return replay.Recovery = await IdRecovery.BeginAsync(_writer.Value.Router, replay.Actor, cancellationToken).ConfigureAwait(false);
    }

    /// <summary>
    /// Writes without the base class, but with its behavior: the events are rejected if an event adapter fails, and the write has a
    /// timeout.
    /// </summary>
    private async Task<IImmutableList<Exception?>?> WriteDirectlyAsync(WriteMessages write)
    {
        List<AtomicWrite> adapted;
        try
        {
            adapted = [.. PreparePersistentBatch(write.Messages)];
        }
        catch (Exception e)
        {
            return [.. write.Messages.OfType<AtomicWrite>().Select(_ => e)];
        }

        var limit = _writer.Value.CallTimeout;
        using var timeout = new CancellationTokenSource(limit, Scheduler.Time);
        try
        {
            return await WriteMessagesAsync(adapted, timeout.Token).WaitAsync(timeout.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException e) when (timeout.IsCancellationRequested)
        {
            throw new TimeoutException($"The write has not ended within circuit-breaker.call-timeout, which is {limit}.", e);
        }
    }

    private sealed record Replay(Incarnation Actor)
    {
        public IdRecovery? Recovery { get; set; }
    }
}
