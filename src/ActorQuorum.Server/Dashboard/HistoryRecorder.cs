using ActorQuorum.Node;

namespace ActorQuorum.Server.Dashboard;

/// <summary>Surveys the members once per period, even while no page is open, so that a page can show the past hour.</summary>
internal sealed class HistoryRecorder : IDisposable
{
    private readonly CancellationTokenSource _stopping = new();

    public HistoryRecorder(IQuorumNode node, IServedNode surveys, ClusterHistory history, TimeProvider time)
    {
        // The server may be created during a request, whose context must not stay alive.
        var stopping = _stopping.Token;
        using (ExecutionContext.SuppressFlow()) _ = Task.Run(() => RunAsync(node, surveys, history, time, stopping));
    }

    public void Dispose()
    {
        if (_stopping.IsCancellationRequested) return;
        _stopping.Cancel();
        _stopping.Dispose();
    }

    private static async Task RunAsync(
        IQuorumNode node, IServedNode surveys, ClusterHistory history, TimeProvider time, CancellationToken stopping)
    {
        var sampler = new ClusterSampler();
        while (!stopping.IsCancellationRequested && !node.Completion.IsCompleted)
        {
            try
            {
                var survey = await surveys.SurveyAsync(CancellationToken.None);
                if (sampler.Add(node.Status, surveys.KeyCount, survey, history.Now) is { } sample) history.Add(sample);
            }
            catch (QuorumException)
            {
                // The node is restarting or overloaded. The charts show a gap.
            }

            await Task.Delay(ClusterHistory.Period, time, stopping).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }
}
