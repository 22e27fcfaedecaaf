using ActorQuorum.Remoting.Messages;
using ActorQuorum.Replicas;
using ActorQuorum.Stores;

namespace ActorQuorum.Node.Instances;

/// <summary>Updates the <see cref="StartProgress"/> of an instance until the instance has started or ended.</summary>
internal sealed class StartWatch
{
    private static readonly TimeSpan s_period = TimeSpan.FromMilliseconds(50);

    private readonly TaskCompletionSource _replayed = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public StartWatch(RaftInstance instance, TimeProvider time) => _ = RunAsync(instance, time);

    /// <summary>Completes when a long replay has ended, or cannot go on without other members. It never faults.</summary>
    public Task Replayed => _replayed.Task;

    /// <summary>A follower knows the commit index only as far as its own log reaches, so it asks the leader.</summary>
    /// <returns>Null if the leader has not answered.</returns>
    private static async Task<long?> AskForCommitIndexAsync(RaftInstance instance)
    {
        var core = instance.Actors.View.Core;
        if (core.Role == Role.Leader) return core.CommitIndex;
        try
        {
            var survey = await instance.SurveyAsync(CancellationToken.None).ConfigureAwait(false);
            if (survey.FindCommitIndex(core.Leader) is { } index) return index;

            // The survey times out on a slow link. A linearizable read waits longer, and succeeds once this node has caught up.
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
        var progress = new StartProgress(instance.Actors.Replica, instance.IsLongReplay);
        Task<long?>? question = null;
        try
        {
            while (!view.IsStopping && !instance.HasEnded)
            {
                progress.Update(time.GetElapsedTime(startedAt));
                if (!progress.IsWorthWaiting) _replayed.TrySetResult();
                if (progress.HasStarted) return;
                await Task.Delay(s_period, time).ConfigureAwait(false);
                if (progress.LeaderIndex is not null || view.Core.Leader.IsNone) continue;

                // Do not wait for the answer, because the progress reports must continue.
                question ??= AskForCommitIndexAsync(instance);
                if (!question.IsCompleted) continue;
                progress.LeaderIndex = await question.ConfigureAwait(false);
                question = null;
            }
        }
        finally
        {
            view.Problems.Clear(ProblemKind.Starting);
            _replayed.TrySetResult();
        }
    }
}
