using System.Collections.Concurrent;
using ActorQuorum.Platform.Threads;
using Akka.Actor.Setup;
using Akka.Configuration;
using Akka.Dispatch;

namespace ActorQuorum.Hosting;

/// <summary>
/// A registry of the named <see cref="EventLoop"/> instances on which the dispatchers of one actor system run their actors. It is passed to
/// Akka as a <c>Setup</c>, where <see cref="EventLoopExecutor"/> finds it.
/// </summary>
internal sealed class EventLoops(Action<Exception> onError) : Setup
{
    private readonly ConcurrentDictionary<string, Lazy<EventLoop>> _loops = new(StringComparer.Ordinal);

    /// <summary>Receives exceptions that escape from an actor's mailbox.</summary>
    public Action<Exception> OnError => onError;

    /// <summary>Returns the named loop, creating it on first use.</summary>
    public EventLoop Get(string name) =>
        _loops.GetOrAdd(name, static (key, onError) => new Lazy<EventLoop>(() => new(TimeProvider.System, onError)), onError).Value;
}

/// <summary>Runs a dispatcher on the loop specified by its <c>event-loop</c> setting. Dispatchers can share a loop.</summary>
internal sealed class EventLoopExecutor(Config config, IDispatcherPrerequisites prerequisites)
    : ExecutorServiceConfigurator(config, prerequisites)
{
    public override ExecutorService Produce(string id)
    {
        var loops = Prerequisites.Settings.Setup.Get<EventLoops>();
        if (!loops.HasValue) throw new InvalidOperationException($"{id} needs the event loops of NodeSystem.Create.");
        return new Service(id, loops.Value.Get(Config.GetString("event-loop", id)));
    }

    private sealed class Service(string id, EventLoop loop) : ExecutorService(id)
    {
        public override void Execute(IRunnable run) => loop.Execute(run);

        // Nothing to shut down: the loop is shared with other dispatchers and lives as long as the actor system.
        public override void Shutdown()
        {
        }
    }
}
