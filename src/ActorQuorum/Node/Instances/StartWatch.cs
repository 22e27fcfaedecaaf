using ActorQuorum.Replicas;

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
    private static async Task<long> AskForCommitIndexAsync(RaftInstance instance)
    {
        var core = instance.Actors.View.Core;
        if (core.Role == Role.Leader) return core.CommitIndex;
        try
        {
            var survey = await instance.SurveyAsync(CancellationToken.None).ConfigureAwait(false);
            return survey.Members.Max(member => member.Summary?.CommitIndex) ?? core.CommitIndex;
        }
        catch (QuorumException)
        {
            return core.CommitIndex;
        }
    }

    private async Task RunAsync(RaftInstance instance, TimeProvider time)
    {
        var (view, startedAt) = (instance.Actors.View, time.GetTimestamp());
        var progress = new StartProgress(instance.Actors.Replica, instance.IsLongReplay);
        try
        {
            while (!view.IsStopping && !instance.HasEnded)
            {
                progress.Update(time.GetElapsedTime(startedAt));
                if (!progress.IsWorthWaiting) _replayed.TrySetResult();
                if (progress.HasStarted) return;
                await Task.Delay(s_period, time).ConfigureAwait(false);
                if (!view.Core.Leader.IsNone) progress.LeaderIndex ??= await AskForCommitIndexAsync(instance).ConfigureAwait(false);
            }
        }
        finally
        {
            view.Problems.Clear(ProblemKind.Starting);
            _replayed.TrySetResult();
        }
    }
}
