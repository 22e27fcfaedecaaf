using ActorQuorum.RoleScripting;
using ActorQuorum.Scheduling;

namespace ActorQuorum.Node;

/// <summary>
/// Runs an application's callback once per term while a node is the leader, after a delay, and cancels it when the leadership is lost. Runs
/// never overlap.
/// </summary>
internal sealed class LeaderWork(Func<NodeRole, CancellationToken, Task> work, Func<TimeSpan> delay, TimeProvider time)
{
    private volatile Run? _latest;

    /// <summary>Starts and cancels the work as the role changes. Completes when the role stream ends or the work fails.</summary>
    public async Task RunAsync(Func<CancellationToken, IAsyncEnumerable<NodeRole>> roles, CancellationToken cancellationToken)
    {
        using var ending = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        Run? run = null;
        long term = 0;
        try
        {
            await foreach (var role in roles(ending.Token).AnyContext())
            {
                if (role.IsLeader && role.Term == term) continue;

                // Clear run first, so that the finally block does not end it a second time if EndAsync throws.
                var previous = run;
                run = null;
                await EndAsync(previous).AnyContext();

                // Forget the term after losing leadership, because the node may be reset and join another cluster, and lead it in a term
                // with the same number.
                term = role.IsLeader ? role.Term : 0;
                run = role.IsLeader ? new Run(this, role, ending) : null;
            }
        }
        catch (OperationCanceledException) when (ending.IsCancellationRequested)
        {
            // Either the caller cancelled or the work failed. The finally block rethrows the work's exception.
        }
        finally
        {
            await EndAsync(run).AnyContext();
        }
    }

    /// <summary>
    /// Cancels the work at once if its term is over. <see cref="RunAsync"/> would cancel it too, but runs on the thread pool, which may be
    /// starved.
    /// </summary>
    public void OnRoleChanged(NodeRole role)
    {
        if (_latest is { } run && !(role.IsLeader && role.Term == run.Term)) run.CancelUrgently();
    }

    private static async Task EndAsync(Run? run)
    {
        if (run is null) return;
        await run.EndAsync().AnyContext();
    }

    private async Task WorkAsync(NodeRole role, CancellationTokenSource failed, CancellationToken leading)
    {
        try
        {
            await LeaderDelay.WaitAsync(delay(), time, leading).AnyContext();
            await work(role, leading).AnyContext();
        }
        catch (OperationCanceledException) when (leading.IsCancellationRequested)
        {
            // The work was cancelled.
        }
        catch
        {
            await failed.SignalAsync().AnyContext();
            throw;
        }
    }

    /// <summary>One execution of the work, for one term.</summary>
#pragma warning disable CA1001 // The source holds only memory, and another thread may still cancel it.
    private sealed class Run
#pragma warning restore CA1001
    {
        private readonly CancellationTokenSource _leading = new();
        private readonly Task _task;

        public Run(LeaderWork owner, NodeRole role, CancellationTokenSource failed)
        {
            Term = role.Term;
            owner._latest = this;
            _task = Scheduler.Run(() => owner.WorkAsync(role, failed, _leading.Token));
        }

        public long Term { get; }

        public void CancelUrgently()
        {
            if (!_leading.IsCancellationRequested) UrgentThreads.Run(_leading.Cancel);
        }

        public async Task EndAsync()
        {
            await _leading.SignalAsync().AnyContext();
            await _task.AnyContext();
        }
    }
}
