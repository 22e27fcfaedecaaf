using ActorQuorum.BackgroundTasks.Members;
using ActorQuorum.Commands;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.Replicas;
using ActorQuorum.Requests;
using ActorQuorum.Scheduling;
using ActorQuorum.StateMachine.Views;
using ActorQuorum.Stores;

namespace ActorQuorum.Node.Instances;

// Sends requests to the instance's actors and exposes the responses as tasks: commands, queries, diagnostics, snapshot exports and
// leadership transfers. When the instance stops, all pending requests fail.
internal sealed partial class RaftInstance
{
    private static readonly TimeSpan s_inspectionTimeout = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan s_handOverPeriod = TimeSpan.FromMilliseconds(100);

    private readonly LocalRequestPool _requestPool;

    public QueryExecutor Queries { get; }

    /// <summary>Sends a call to the actors. Await the result exactly once, which also releases the permit.</summary>
    public ValueTask<CommandResult> AskAsync(in LocalCall call, PendingRequestLimiter.Permit? permit = null)
    {
        // A shutdown fails all open requests with an unknown outcome, so a request that comes after the end must not be opened.
        if (HasEnded)
        {
            permit?.Dispose();
            return ValueTask.FromException<CommandResult>(CreateRejection("the node has stopped"));
        }

        try
        {
            var request = _requestPool.Rent();
            var completion = request.Open(call, permit);

            // The request is registered before this check, so that a concurrent shutdown cannot miss it.
            if (HasEnded && CreateRejection("the node has stopped") is var rejection) request.Abandon(rejection.Error, rejection.Message);
            else request.Send(Actors, _services.Options.Limits.RequestTimeout);
            return completion;
        }
        catch
        {
            permit?.Dispose();
            throw;
        }
    }

    /// <summary>
    /// Returns the published state for a serializable read. Returns null if the read must go through the actors, because the state is older
    /// than a revision that a watch may have delivered, the node has not caught up yet or is stopping, or its state has diverged from the
    /// other members'.
    /// </summary>
    public KeyValueView? TryRead()
    {
        if (!Actors.View.HasCaughtUp) return null;
        var watched = Watches.Source.History.Revision;
        return GetServableState() is { } view && view.Revision >= watched ? view : null;
    }

    private KeyValueView? GetServableState()
    {
        // Take the state first, because a shutdown and a divergence are both flagged before a wrong state is published.
        var view = Actors.View.State.View;
        return _reason is null && !HasEnded && !Actors.View.IsDivergent ? view : null;
    }

    /// <inheritdoc cref="IUrgentQueryHandler.QueryWithoutPool"/>
    public void AskWithoutPool(UrgentQuery query)
    {
        var payload = query.Query.ToCommand();
        var kind = Command.IsForLeader(payload) ? RequestKind.Lease : RequestKind.Query;
        if (HasEnded) query.Done(null);
        else Actors.Submit(new(kind, Consistency.Linearizable, payload, query.Timeout, new UrgentQueryReply(query)));
    }

    public Task<DebugReport> InspectAsync(CancellationToken cancellationToken) =>
        AskActorsAsync<DebugReport>(Actors.Inspect, cancellationToken);

    public Task<ClusterStatusPoll> PollMembersAsync(CancellationToken cancellationToken) =>
        AskActorsAsync<ClusterStatusPoll>(Actors.PollMembers, cancellationToken);

    private async Task<T> AskActorsAsync<T>(Action<Action<T>> ask, CancellationToken cancellationToken)
    {
        var completion = new TaskCompletionSource<T>(TaskCreationOptions.RunContinuationsAsynchronously);
        ThrowIfStopped();
        ask(result => completion.TrySetResult(result));
        try
        {
            return await completion.Task.WaitAsync(s_inspectionTimeout, cancellationToken).ConfigureAwait(false);
        }
        catch (TimeoutException e)
        {
            throw new QuorumException(
                QuorumError.TimedOut,
                $"the node's actors did not respond within {s_inspectionTimeout.TotalSeconds} s: the node is overloaded or stopping", e);
        }
    }

    public async Task<SnapshotExport> ExportAsync(CancellationToken cancellationToken)
    {
        ThrowIfStopped();
        var result = new TaskCompletionSource<SnapshotExport>(TaskCreationOptions.RunContinuationsAsynchronously);
        var request = new ExportRequest(
            export =>
            {
                // The caller may have stopped waiting.
                if (!result.TrySetResult(export)) export.Dispose();
            },
            (error, why) =>
            {
                _services.Metrics.RecordFailure(error);
                result.TrySetException(new QuorumException(error, why));
            });
        Actors.Export(request);
        using var registration = cancellationToken.UnsafeRegister(
            _ =>
            {
                if (result.TrySetCanceled(cancellationToken)) Actors.Cancel(request);
            },
            null);
        await Task.WhenAny(result.Task, Completion).ConfigureAwait(false);
        if (HasEnded) result.TrySetException(CreateRejection("the node stopped before the snapshot was taken"));
        return await result.Task.ConfigureAwait(false);
    }

    /// <summary>Transfers leadership, if a follower can catch up in time.</summary>
    /// <param name="timeout">The maximum time to try.</param>
    /// <param name="successor">The next leader. By default, the most up-to-date follower.</param>
    /// <returns>True if this node is no longer the leader.</returns>
    public async Task<bool> HandOverAsync(TimeSpan timeout, MemberId successor = default)
    {
        var handedOver = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        void OnRoleChanged(RoleChange change)
        {
            if (change.To != Role.Leader) handedOver.TrySetResult();
        }

        Actors.View.RoleChanged += OnRoleChanged;
        try
        {
            // Repeat the request, because the core aborts a transfer after one election timeout, or immediately if no follower is suitable.
            var deadline = Task.Delay(timeout, _services.Time);
            while (Status.Role == Role.Leader && !deadline.IsCompleted && !Completion.IsCompleted)
            {
                Actors.HandOver(successor);
                await Task.WhenAny(handedOver.Task, Completion, deadline).EndsWithinAsync(s_handOverPeriod, _services.Time)
                    .ConfigureAwait(false);
            }

            return Status.Role != Role.Leader;
        }
        finally
        {
            Actors.View.RoleChanged -= OnRoleChanged;
        }
    }

    /// <summary>
    /// Records that no instance will follow this one. Later requests fail with <see cref="QuorumError.Stopped"/>, even if the shutdown
    /// began as a restart.
    /// </summary>
    public void MarkAsLast() => _reason = ShutdownReason.Stop;

    private void ThrowIfStopped()
    {
        if (HasEnded) throw CreateRejection("the node has stopped");
    }

    /// <summary>
    /// Returns the error for a request that was not started. During a restart, the error asks the caller to retry.
    /// </summary>
    private QuorumException CreateRejection(string stoppedMessage) =>
        _reason is { Error: not QuorumError.Stopped } reason ? new(reason.Error, reason.Text) : new(QuorumError.Stopped, stoppedMessage);
}
