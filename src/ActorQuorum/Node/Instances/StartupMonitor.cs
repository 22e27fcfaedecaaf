using ActorQuorum.Remoting.Messages;
using ActorQuorum.Replicas;
using ActorQuorum.Stores;

namespace ActorQuorum.Node.Instances;

/// <summary>
/// Tracks a starting <see cref="RaftInstance"/> until it has replayed its log and caught up with the leader, or has stopped. It keeps the
/// <see cref="StartProgress"/> that operators see up to date, and signals when <c>QuorumNode.StartAsync</c> may return.
/// </summary>
internal sealed class StartupMonitor
{
    private static readonly TimeSpan s_period = TimeSpan.FromMilliseconds(50);

    private readonly TaskCompletionSource _replayed = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public StartupMonitor(RaftInstance instance, TimeProvider time) => _ = RunAsync(instance, time);

    /// <summary>Completes when a long log replay has finished, or cannot continue without other members. It never faults.</summary>
    public Task Replayed => _replayed.Task;

    /// <summary>
    /// Gets the commit index from the leader, because a follower's own commit index never exceeds the end of its log, and so does not show
    /// how far behind the follower is.
    /// </summary>
    /// <returns>Null if the leader has not responded.</returns>
    private static async Task<long?> GetLeaderCommitIndexAsync(RaftInstance instance)
    {
        var core = instance.Actors.View.Core;
        if (core.Role == Role.Leader) return core.CommitIndex;
        try
        {
            var poll = await instance.PollMembersAsync(CancellationToken.None).ConfigureAwait(false);
            if (poll.FindCommitIndex(core.Leader) is { } index) return index;

            // The status poll times out on a slow link. A linearizable read waits longer, and succeeds once this node has caught up.
            var barrier = new LocalCall(RequestKind.Query, ReadProbe.Barrier, CancellationToken.None)
            {
                Read = static (view, call) => new(view.Query(call.Payload)),
            };
            await instance.AskAsync(barrier).ConfigureAwait(false);
            return instance.Actors.View.State.AppliedIndex;
        }
        catch (QuorumException)
        {
            return null;
        }
    }

    private async Task RunAsync(RaftInstance instance, TimeProvider time)
    {
        var (view, startedAt) = (instance.Actors.View, time.GetTimestamp());
        var progress = instance.CreateStartProgress();
        Task<long?>? commitIndexQuery = null;
        try
        {
            while (!view.IsStopping && !instance.HasEnded)
            {
                progress.Update(time.GetElapsedTime(startedAt));
                if (!progress.IsWorthWaiting) _replayed.TrySetResult();
                if (progress.HasStarted) return;
                await Task.Delay(s_period, time).ConfigureAwait(false);
                if (progress.LeaderIndex is not null || view.Core.Leader.IsNone) continue;

                // Do not await the query yet, because the progress reports must continue.
                commitIndexQuery ??= GetLeaderCommitIndexAsync(instance);
                if (!commitIndexQuery.IsCompleted) continue;
                progress.LeaderIndex = await commitIndexQuery.ConfigureAwait(false);
                commitIndexQuery = null;
            }
        }
        finally
        {
            progress.End();
            _replayed.TrySetResult();
        }
    }
}
