using ActorQuorum.Node;

namespace ActorQuorum.Server.Dashboard;

/// <summary>
/// A background loop that polls the status of all members and adds a sample to the <see cref="ClusterHistory"/>. It runs even while no
/// dashboard is open, so that the charts can always show the past hour.
/// </summary>
internal static class HistoryRecorder
{
    public static async Task RunAsync(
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
