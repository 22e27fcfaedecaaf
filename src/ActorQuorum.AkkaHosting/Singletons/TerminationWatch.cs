using ActorQuorum.Scheduling;
using Akka.Actor;
using Akka.Dispatch.SysMsg;

namespace ActorQuorum.AkkaHosting.Singletons;

/// <summary>Waits for a local actor to stop. Akka's <c>WatchAsync</c> always uses the thread pool, so it cannot be simulated.</summary>
internal sealed class TerminationWatch(IActorRefProvider provider) : MinimalActorRef
{
    private readonly TaskCompletionSource _stopped = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public override ActorPath Path { get; } = provider.TempPath();

    public override IActorRefProvider Provider => provider;

    public static async Task WaitAsync(IActorRef actor)
    {
        var watched = (IInternalActorRef)actor;
        var watch = new TerminationWatch(watched.Provider);
        watched.SendSystemMessage(new Watch(watched, watch));
        await watch._stopped.Task.AnyContext();
    }

    public override void SendSystemMessage(ISystemMessage message)
    {
        if (message is DeathWatchNotification) _stopped.TrySetResult();
    }
}
