using ActorQuorum.Scheduling;
using Akka.Actor;
using Akka.Dispatch.SysMsg;

namespace ActorQuorum.AkkaHosting.Singletons;

/// <summary>
/// A minimal actor reference that uses DeathWatch to wait for a local actor to stop. It replaces Akka's <c>WatchAsync</c>, which always
/// uses the thread pool and therefore cannot run in the deterministic simulation.
/// </summary>
internal sealed class TerminationWatcher(IActorRefProvider provider) : MinimalActorRef
{
    private readonly TaskCompletionSource _stopped = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public override ActorPath Path { get; } = provider.TempPath();

    public override IActorRefProvider Provider => provider;

    /// <summary>
    /// Completes when the actor has stopped, or when the actor system has terminated, because the system may stop without sending the
    /// notification.
    /// </summary>
    public static async Task WaitAsync(ActorSystem system, IActorRef actor)
    {
        var watched = (IInternalActorRef)actor;
        var watch = new TerminationWatcher(watched.Provider);
        using var ended = new CancellationTokenSource();
        _ = system.WhenTerminated.ContinueWith(
            _ => watch._stopped.TrySetResult(), ended.Token, TaskContinuationOptions.ExecuteSynchronously, TaskScheduler.Default);
        watched.SendSystemMessage(new Watch(watched, watch));
        await watch._stopped.Task.AnyContext();
        await ended.SignalAsync().AnyContext();
    }

    public override void SendSystemMessage(ISystemMessage message)
    {
        if (message is DeathWatchNotification) _stopped.TrySetResult();
    }
}
