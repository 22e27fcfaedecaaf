using ActorQuorum.Commands;
using ActorQuorum.JournalFormats;
using ActorQuorum.Journals.ScaleOut;
using ActorQuorum.Journals.Slicing;
using ActorQuorum.Scheduling;

namespace ActorQuorum.Journals.Projections;

/// <summary>
/// Waits until a projection has handled what a persistence ID has stored so far (read your own writes). It finds the ID's last event that
/// the projection still needs, and polls the projection's offsets until they have passed it.
/// </summary>
internal sealed class ProjectionWait(JournalRouter router, string name, string persistenceId)
{
    private readonly KeyName _id = KeyName.Of(persistenceId);
    private bool _isUnregistered;

    /// <exception cref="TimeoutException">The projection has not handled the events in time.</exception>
    public async Task RunAsync(TimeSpan timeout, CancellationToken cancellationToken)
    {
        if (!PersistenceKeys.IsName(name)) throw CreateUnknownError();
        using var limit = new CancellationTokenSource(timeout, Scheduler.Time);
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(limit.Token, cancellationToken);
        try
        {
            await router.RunAsync(topology => WaitAsync(topology, stop.Token), stop.Token).AnyContext();
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            if (_isUnregistered) throw CreateUnknownError();
            throw new TimeoutException(
                FormattableString.Invariant($"The projection '{name}' has not handled the events of '{persistenceId}' ")
                + FormattableString.Invariant($"within {timeout.TotalSeconds} s. `aq journal projections` shows its state."));
        }
    }

    private QuorumException CreateUnknownError() =>
        new(QuorumError.Refused, $"the journal '{router.Keys.Prefix}' has no projection '{name}'. Check the name");

    private async Task<bool> WaitAsync(JournalTopology topology, CancellationToken stop)
    {
        // A cluster that has just lost the ID's slice does not have its newest events.
        var owners = topology.GetOwnerHistory(_id);
        await router.ConfirmAsync(topology, owners[0], stop).AnyContext();
        foreach (var cluster in owners)
        {
            var registration = await ReadAsync(cluster, stop).AnyContext();
            var last = await ProjectionProgress.ReadUnhandledAsync(registration, persistenceId, stop).LastOrDefaultAsync(stop).AnyContext();
            var backoff = new Backoff(TimeSpan.FromMilliseconds(2), TimeSpan.FromMilliseconds(100));
            while (registration.Subscription.Needs(_id, last.Offset))
            {
                await backoff.DelayAsync(stop).AnyContext();
                registration = await ReadAsync(cluster, stop).AnyContext();
            }
        }

        return true;
    }

    /// <summary>Returns the registration with the newest known positions. A new projection may still be registering.</summary>
    private async Task<ProjectionRegistration> ReadAsync(JournalClusterClient cluster, CancellationToken stop)
    {
        var registration = await ProjectionRegistration.ReadAsync(cluster, name, stop).AnyContext();
        var backoff = Backoff.Patient();
        while (!registration.IsActive)
        {
            _isUnregistered = true;
            await backoff.DelayAsync(stop).AnyContext();
            registration = await ProjectionRegistration.ReadAsync(cluster, name, stop).AnyContext();
        }

        _isUnregistered = false;
        var progress = await ProjectionProgress.ReadAsync(router, registration, stop).AnyContext();
        return registration with { Subscription = progress.Subscription };
    }
}
