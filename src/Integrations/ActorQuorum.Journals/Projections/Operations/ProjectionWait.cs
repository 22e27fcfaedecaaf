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
            await router.RunAsync(view => WaitAsync(view, stop.Token), stop.Token).AnyContext();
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

    private async Task<bool> WaitAsync(JournalView view, CancellationToken stop)
    {
        // A cluster that has just lost the ID's slice does not have its newest events.
        var chain = view.GetChain(_id);
        var (share, _) = await chain[0].ReadShareAsync(chain[0].Unqueued, stop).AnyContext();
        await router.ConfirmAsync(view, chain[0], share, stop).AnyContext();
        foreach (var part in chain)
        {
            var stored = await ReadAsync(part, stop).AnyContext();
            var last = await ProjectionProgress.ReadUnhandledAsync(stored, persistenceId, stop).LastOrDefaultAsync(stop).AnyContext();
            var backoff = new Backoff(TimeSpan.FromMilliseconds(2), TimeSpan.FromMilliseconds(100));
            while (stored.Slot.Needs(_id, last.Offset))
            {
                await Task.Delay(backoff.Next(), Scheduler.Time, stop).AnyContext();
                stored = await ReadAsync(part, stop).AnyContext();
            }
        }

        return true;
    }

    /// <summary>Returns the registration with the newest known positions. A new projection may still be registering.</summary>
    private async Task<ProjectionRegistration> ReadAsync(JournalPart part, CancellationToken stop)
    {
        var stored = await ProjectionRegistration.ReadAsync(part, name, stop).AnyContext();
        for (var backoff = Backoff.Patient(); stored.Slot.MaxKeptBytes == 0;)
        {
            _isUnregistered = true;
            await Task.Delay(backoff.Next(), Scheduler.Time, stop).AnyContext();
            stored = await ProjectionRegistration.ReadAsync(part, name, stop).AnyContext();
        }

        _isUnregistered = false;
        return stored with { Slot = (await ProjectionProgress.ReadAsync(router, stored, stop).AnyContext()).Slot };
    }
}
