using System.Collections.Concurrent;
using Akka.Configuration;
using Akka.Dispatch;

namespace ActorQuorum.Hosting;

/// <summary>
/// An Akka.NET executor that runs all actors of one dispatcher on a single dedicated thread. When there is nothing to run, the thread
/// blocks on an event instead of spinning.
/// </summary>
#pragma warning disable CA1001 // Work queued after shutdown may still set _wake, so it is left to the finalizer.
internal sealed class ActorThread : ExecutorService
#pragma warning restore CA1001
{
    private readonly ConcurrentQueue<IRunnable> _ready = new();
    private readonly AutoResetEvent _wake = new(false);
    private readonly Action<Exception> _onError;
    private int _isAsleep;
    private volatile bool _isStopping;

    public ActorThread(string id, Action<Exception> onError)
        : base(id)
    {
        _onError = onError;
        new Thread(Run) { Name = $"actorquorum {id[(id.LastIndexOf('.') + 1)..]}", IsBackground = true }.Start();
    }

    public override void Execute(IRunnable run)
    {
        _ready.Enqueue(run);

        // Enqueue before reading _isAsleep. The thread sets _isAsleep before checking the queue, so no wake-up is lost.
        Interlocked.MemoryBarrier();
        if (Volatile.Read(ref _isAsleep) != 0 && Interlocked.Exchange(ref _isAsleep, 0) != 0) _wake.Set();
    }

    public override void Shutdown()
    {
        _isStopping = true;
        _wake.Set();
    }

    private void Run()
    {
        while (!_isStopping || !_ready.IsEmpty)
        {
            while (_ready.TryDequeue(out var work)) RunGuarded(work);
            Interlocked.Exchange(ref _isAsleep, 1);
            if (_ready.IsEmpty && !_isStopping) _wake.WaitOne();
            Interlocked.Exchange(ref _isAsleep, 0);
        }
    }

    private void RunGuarded(IRunnable work)
    {
        try
        {
            work.Run();
        }
        catch (Exception cause)
        {
            // An exception in an actor must not terminate the thread.
            _onError(cause);
        }
    }
}

/// <summary>Gives a dispatcher its own <see cref="ActorThread"/>. Akka instantiates this class from the configuration.</summary>
internal sealed class ActorThreadExecutor(Config config, IDispatcherPrerequisites prerequisites)
    : ExecutorServiceConfigurator(config, prerequisites)
{
    public override ExecutorService Produce(string id) => new ActorThread(
        id, Prerequisites.Settings.Setup.Get<EventLoops>() is { HasValue: true } loops ? loops.Value.OnError : static _ => { });
}
