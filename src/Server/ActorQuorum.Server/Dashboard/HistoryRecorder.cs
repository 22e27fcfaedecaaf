using ActorQuorum.Node;

namespace ActorQuorum.Server.Dashboard;

/// <summary>
/// A background loop that polls the status of all members and adds a sample to the <see cref="ClusterHistory"/>. It runs even while no
/// dashboard is open, so that the charts can always show the past hour.
/// </summary>
internal sealed class HistoryRecorder : IDisposable
{
    private readonly CancellationTokenSource _stopping = new();

    public HistoryRecorder(IQuorumNode node, IServedNode servedNode, ClusterHistory history, TimeProvider time)
    {
        // Do not capture the execution context, because the server may be created during a request, whose context would then stay alive.
        var stopping = _stopping.Token;
        using (ExecutionContext.SuppressFlow()) _ = Task.Run(() => RunAsync(node, servedNode, history, time, stopping));
    }

    public void Dispose()
    {
        if (_stopping.IsCancellationRequested) return;
        _stopping.Cancel();
        _stopping.Dispose();
    }

    private static async Task RunAsync(
        IQuorumNode node, IServedNode servedNode, ClusterHistory history, TimeProvider time, CancellationToken stopping)
    {
        var sampler = new ClusterSampler();
        while (!stopping.IsCancellationRequested && !node.Completion.IsCompleted)
        {
            try
            {
                var poll = await servedNode.PollMembersAsync(CancellationToken.None);
                if (sampler.Add(node.Status, servedNode.KeyCount, poll, history.Now) is { } sample) history.Add(sample);
            }
            catch (QuorumException)
            {
                // The node is restarting or overloaded. The charts show a gap.
            }

            await Task.Delay(ClusterHistory.Period, time, stopping).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }
}
