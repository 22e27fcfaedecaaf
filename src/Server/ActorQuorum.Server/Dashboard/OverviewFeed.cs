using System.Runtime.CompilerServices;
using ActorQuorum.Node;
using ActorQuorum.Server.Dashboard.Wire;

namespace ActorQuorum.Server.Dashboard;

/// <summary>
/// Polls all members once per second and publishes the resulting cluster overview to every open dashboard stream, so that more viewers
/// cause no more polls. It is idle while there are no readers.
/// </summary>
internal sealed class OverviewFeed(IQuorumNode node, IServedNode servedNode, ClusterHistory history, bool isEmbedded, TimeProvider time)
{
    private static readonly TimeSpan s_period = TimeSpan.FromSeconds(1);

    private readonly Lock _gate = new();
    private TaskCompletionSource<ClusterOverview> _next = CreateCompletionSource();
    private ClusterOverview? _latest;
    private int _readers;
    private bool _isRunning;

    /// <summary>Yields the latest overview, and then each new one. Overviews are skipped if the reader falls behind.</summary>
    /// <exception cref="QuorumException">The node has stopped.</exception>
    public async IAsyncEnumerable<ClusterOverview> ReadAsync([EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var (latest, next) = AddReader();
        try
        {
            if (latest is not null) yield return latest;
            while (true)
            {
                var overview = await next.WaitAsync(cancellationToken);
                lock (_gate) next = _next.Task;
                yield return overview;
            }
        }
        finally
        {
            lock (_gate) _readers--;
        }
    }

    private static TaskCompletionSource<ClusterOverview> CreateCompletionSource() =>
        new(TaskCreationOptions.RunContinuationsAsynchronously);

    private (ClusterOverview? Latest, Task<ClusterOverview> Next) AddReader()
    {
        lock (_gate)
        {
            _readers++;
            if (!_isRunning) _ = Task.Run(RunAsync);
            _isRunning = true;
            return (_latest, _next.Task);
        }
    }

    private async Task RunAsync()
    {
        var observer = new ClusterObserver();
        while (true)
        {
            ClusterOverview? overview = null;
            Exception? failure = null;
            try
            {
                var poll = await servedNode.PollMembersAsync(CancellationToken.None);
                overview = observer.Observe(node.Status, poll, history.Now);
                (overview.ClusterName, overview.Embedded) = (servedNode.ClusterName, isEmbedded);
            }
            catch (Exception error)
            {
                // All readers get the exception.
                failure = error;
            }

            if (!Publish(overview, failure)) return;
            await Task.Delay(s_period, time);
        }
    }

    /// <returns>Whether there are readers.</returns>
    private bool Publish(ClusterOverview? overview, Exception? failure)
    {
        lock (_gate)
        {
            var current = _next;
            _next = CreateCompletionSource();
            _isRunning = _readers > 0;
            _latest = _isRunning ? overview : null;
            if (overview is not null) current.SetResult(overview);
            else current.SetException(failure!);

            // Mark the exception as observed, in case there are no readers.
            _ = current.Task.Exception;
            return _isRunning;
        }
    }
}
