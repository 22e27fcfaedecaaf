using ActorQuorum.RoleScripting;
using ActorQuorum.Scheduling;

namespace ActorQuorum.Node;

/// <summary>Runs work once per term while a node is the leader, starting after a delay. Runs never overlap.</summary>
internal sealed class LeaderWork(Func<NodeRole, CancellationToken, Task> work, Func<TimeSpan> delay, TimeProvider time)
{
    private readonly Func<NodeRole, CancellationToken, Task> _work = work;
    private readonly Func<TimeSpan> _delay = delay;
    private readonly TimeProvider _time = time;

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

                // Forget the term after losing leadership, because this node's next cluster may reuse the same term number.
                (run, term) = role.IsLeader ? (new Run(this, role, ending), role.Term) : (null, 0);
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

    private static async Task EndAsync(Run? run)
    {
        if (run is null) return;
        using (run) await run.EndAsync().AnyContext();
    }

    private sealed class Run : IDisposable
    {
        private readonly CancellationTokenSource _leading = new();
        private readonly Task _task;

        public Run(LeaderWork owner, NodeRole role, CancellationTokenSource failed) =>
            _task = Scheduler.Run(() => WorkAsync(owner, role, failed));

        public async Task EndAsync()
        {
            await _leading.SignalAsync().AnyContext();
            await _task.AnyContext();
        }

        public void Dispose() => _leading.Dispose();

        private async Task WorkAsync(LeaderWork owner, NodeRole role, CancellationTokenSource failed)
        {
            try
            {
                await LeaderDelay.WaitAsync(owner._delay(), owner._time, _leading.Token).AnyContext();
                await owner._work(role, _leading.Token).AnyContext();
            }
            catch (OperationCanceledException) when (_leading.IsCancellationRequested)
            {
                // The work was cancelled.
            }
            catch
            {
                await failed.SignalAsync().AnyContext();
                throw;
            }
        }
    }
}
