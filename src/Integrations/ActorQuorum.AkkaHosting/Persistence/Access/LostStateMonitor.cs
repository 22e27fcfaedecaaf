using ActorQuorum.Journals;
using ActorQuorum.Journals.PersistenceIds;
using ActorQuorum.Journals.Slicing;
using ActorQuorum.Scheduling;
using ActorQuorum.Stores;
using Akka.Actor;
using Akka.Event;

namespace ActorQuorum.AkkaHosting.Persistence.Access;

/// <summary>
/// Stops the persistent actors of one actor system whose stored state was erased or rolled back, so that they do not keep responding from
/// the copy in their memory.
/// </summary>
/// <remarks>
/// It sends no requests until one of three events occurs:
/// <list type="bullet">
/// <item><see cref="JournalAdmin"/> erases a persistence ID, which stops that ID's actors.</item>
/// <item>A client notices that its cluster was restored or rolled back. Every running actor is then compared with the journal.</item>
/// <item>A cluster rejects an actor's snapshot or delete. That actor is then compared with the journal.</item>
/// </list>
/// A rejected write needs no handling, because Akka stops the actor itself.
/// </remarks>
internal sealed class LostStateMonitor(ActorSystem system)
{
    private const int MaxConcurrentChecks = 64;

    /// <summary>Checks all actors after each restore or rollback that a client notices, until the actor system terminates.</summary>
    /// <param name="store">The client's store.</param>
    /// <param name="mayBeRestored">
    /// Whether to also check them now, because the endpoints have changed and the new client cannot detect an earlier restore.
    /// </param>
    public void Follow(QuorumStore store, bool mayBeRestored = false)
    {
        if (store.Gateway.Epoch is { } first) Scheduler.Detach(epoch => FollowAsync(store.Gateway, epoch, mayBeRestored), first);
    }

    /// <summary>Stops the actors of a persistence ID whose erasure has begun.</summary>
    public void StopErased(JournalRouter journal, string persistenceId) =>
        List(journal, persistenceId).ForEach(running => Stop(running, "is being erased"));

    /// <summary>Stops the actors of a persistence ID if they have lost their state.</summary>
    public Task CheckAsync(JournalRouter journal, string persistenceId) =>
        Task.WhenAll(List(journal, persistenceId).Select(running => TryCheckAsync(running, CancellationToken.None)));

    /// <summary>Stops an actor whose request has failed, if the cause is that it has lost its state.</summary>
    public Task OnFailedAsync(IActorRef? actor, Incarnation? incarnation, QuorumException failure, CancellationToken cancellationToken) =>
        failure.Error == QuorumError.Refused && actor is ActorRefWithCell local && incarnation?.Journal is not null
            ? TryCheckAsync(new(local, incarnation), cancellationToken)
            : Task.CompletedTask;

    private List<RunningActor> List(JournalRouter journal, string persistenceId) =>
    [
        .. Incarnations.ListRunning(system)
            .Where(running => running.Incarnation.Journal == journal && running.Incarnation.PersistenceId == persistenceId),
    ];

    private async Task FollowAsync(IStoreGateway gateway, ClusterEpoch epoch, bool mayBeRestored)
    {
        while (!system.WhenTerminated.IsCompleted)
        {
            // The end of this epoch cancels its checks, because the next epoch checks all actors again.
            using var ended = CancellationTokenSource.CreateLinkedTokenSource(epoch.Ended);
            var checking = mayBeRestored ? CheckAllAsync(ended.Token) : Task.CompletedTask;
            var waiting = Task.Delay(Timeout.InfiniteTimeSpan, Scheduler.Time, ended.Token);
            await Task.WhenAny(waiting, system.WhenTerminated).ConfigureAwait(false);
            await ended.SignalAsync().ConfigureAwait(false);
            await checking.ConfigureAwait(false);
            epoch = gateway.Epoch!;
            mayBeRestored = true;
        }
    }

    /// <summary>
    /// Checks each running actor, and retries until its cluster responds. A restored cluster of a sharded journal responds only after the
    /// operator has accepted it.
    /// </summary>
    private async Task CheckAllAsync(CancellationToken cancellationToken)
    {
        var pending = new Queue<RunningActor>(Incarnations.ListRunning(system));
        var backoff = Backoff.Patient();
        while (pending.Count > 0 && !cancellationToken.IsCancellationRequested)
        {
            var batch = Enumerable.Range(0, Math.Min(pending.Count, MaxConcurrentChecks)).Select(_ => pending.Dequeue()).ToList();
            var areChecked = await Task.WhenAll(batch.Select(running => TryCheckAsync(running, cancellationToken))).ConfigureAwait(false);
            foreach (var (running, isChecked) in batch.Zip(areChecked))
                if (!isChecked)
                    pending.Enqueue(running);
            if (areChecked.Contains(true)) backoff.Reset();
            else await backoff.PauseAsync(cancellationToken).ConfigureAwait(false);
        }
    }

    /// <summary>Stops the actor if it has lost its state. Returns false if the journal could not be read.</summary>
    private async Task<bool> TryCheckAsync(RunningActor running, CancellationToken cancellationToken)
    {
        try
        {
            if (running.IsCurrent && await running.Incarnation.HasLostStateAsync(cancellationToken).ConfigureAwait(false))
                Stop(running, "was erased or rolled back");
            return true;
        }
        catch (Exception e) when (e is QuorumException or StaleRouteException or InvalidDataException
            or ObjectDisposedException or OperationCanceledException)
        {
            return false;
        }
    }

    private void Stop(RunningActor running, string cause)
    {
        if (!running.IsCurrent) return;
        system.Log.Warning(
            "Stopping the persistent actor {0}, because its persistence ID {1}, and the journal no longer has the state in its memory. "
            + "Start the actor again to recover what is stored.",
            running.Actor.Path, cause);

        // This is a system message, so it overtakes the commands in the actor's mailbox.
        running.Actor.Stop();
    }
}
