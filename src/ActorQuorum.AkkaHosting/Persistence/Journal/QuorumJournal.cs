using System.Collections.Immutable;
using ActorQuorum.AkkaHosting.Persistence.Access;
using ActorQuorum.Commands;
using ActorQuorum.Journals.Slicing;
using ActorQuorum.StateMachine.Appends;
using Akka.Actor;
using Akka.Configuration;
using Akka.Persistence;
using Akka.Persistence.Journal;

namespace ActorQuorum.AkkaHosting.Persistence.Journal;

/// <summary>The journal plugin. HOCON names this class.</summary>
internal sealed class QuorumJournal : AsyncWriteJournal
{
    private readonly ExtendedActorSystem _system = (ExtendedActorSystem)Context.System;

    /// <summary>Created on first use, so that an error in the setup reaches the persistent actors instead of a timeout.</summary>
    private readonly Lazy<Parts> _parts;

    private readonly PluginSettings _settings;

    /// <summary>Whether the current message comes from a program that writes without a persistent actor, such as a migration.</summary>
    private bool _isImport;

    /// <summary>Null until the journal has several clusters.</summary>
    private DirectReplies? _replies;

    public QuorumJournal(Config config) =>
        (_settings, _parts) = (new(config, PluginSettings.JournalSection), new(CreateParts, LazyThreadSafetyMode.PublicationOnly));

    public override Task<PersistenceHealthCheckResult> CheckHealthAsync(CancellationToken cancellationToken = default) =>
        PluginHealth.CheckAsync(_system, _settings, base.CheckHealthAsync(cancellationToken), cancellationToken);

    public override async Task<long> ReadHighestSequenceNrAsync(
        string persistenceId, long fromSequenceNr, CancellationToken cancellationToken)
    {
        try
        {
            // A restarted actor must see the writes that its predecessor left in progress.
            await _parts.Value.Writer.WaitAsync(persistenceId).ConfigureAwait(false);
            var highest = await _parts.Value.Reader.ReadHighestAsync(persistenceId, cancellationToken).ConfigureAwait(false);

            // In a recovery, Akka passes the number of the snapshot.
            if (fromSequenceNr > highest) _parts.Value.Writer.Gaps.Add(persistenceId, writerGuid: null, fromSequenceNr + 1, highest);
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
            var id = KeyName.Of(persistenceId);
            var pages = _parts.Value.Reader.ReadAsync(id, fromSequenceNr, toSequenceNr, CancellationToken.None);
            await foreach (var page in pages.ConfigureAwait(false))
            {
                foreach (var next in page)
                {
                    try
                    {
                        recoveryCallback(new Persistent(
                            next.Deserialize(_system, persistenceId), next.SequenceNr, persistenceId, next.Manifest, isDeleted: false,
                            sender: null, next.WriterGuid, next.Timestamp));
                    }
                    catch (Exception e)
                    {
                        var offset = await _parts.Value.Reader.FindOffsetAsync(id, next.SequenceNr).ConfigureAwait(false);
                        throw new UnreadableEventException(persistenceId, next.SequenceNr, offset, e).For(next);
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
        var sender = (message as WriteMessages)?.PersistentActor ?? (message as DeleteMessagesTo)?.PersistentActor;
        _isImport = sender is null || !MayBePersistent(sender);
        if (message is not WriteMessages write || !_parts.IsValueCreated || _parts.Value.Router.Current?.Map is null)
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
        _parts.Value.Writer.WriteAsync(messages, _isImport, cancellationToken);

    protected override async Task DeleteMessagesToAsync(string persistenceId, long toSequenceNr, CancellationToken cancellationToken)
    {
        var mayBeAhead = _isImport || toSequenceNr == long.MaxValue;
        try
        {
            var (router, writer, _) = _parts.Value;
            await writer.WaitAsync(persistenceId).ConfigureAwait(false);
            await new ChainReader(router, isUrgent: false).DeleteAsync(
                persistenceId, toSequenceNr, head => mayBeAhead || writer.Gaps.Contains(persistenceId, head, toSequenceNr),
                cancellationToken).ConfigureAwait(false);
        }
        catch (QuorumException e)
        {
            throw StoreFailure.Explain(e, "delete the events", persistenceId);
        }
    }

    /// <summary>An actor that has stopped has the type <see cref="ActorBase"/>.</summary>
    private static bool MayBePersistent(IActorRef writer) => writer switch
    {
        ActorRefWithCell local => local.Underlying.Props?.Type is not { } type
            || type == typeof(ActorBase) || type.IsAssignableTo(typeof(Eventsourced)),
        _ => writer is IActorRefScope { IsLocal: false },
    };

    /// <summary>Does what Akka does for a write: it rejects the events if an adapter fails, and limits the time.</summary>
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

        var limit = _parts.Value.CallTimeout;
        using var timeout = new CancellationTokenSource(limit);
        try
        {
            return await WriteMessagesAsync(adapted, timeout.Token).WaitAsync(timeout.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException e) when (timeout.IsCancellationRequested)
        {
            throw new TimeoutException($"The write has not ended within circuit-breaker.call-timeout, which is {limit}.", e);
        }
    }

    private Parts CreateParts()
    {
        var router = PluginStore.Of(_system).GetRouter(_settings.KeyPrefix);
        var reader = new ChainReader(router, isUrgent: true);
        var writer = new JournalWriter(
            _system, new(router, reader, _settings.Sharing), _settings.GetSize("max-write-size"), _settings.KeyPrefix.Length);
        return new(router, writer, reader) { CallTimeout = _settings.CallTimeout };
    }

    private sealed record Parts(JournalRouter Router, JournalWriter Writer, ChainReader Reader)
    {
        public TimeSpan CallTimeout { get; init; }
    }
}
