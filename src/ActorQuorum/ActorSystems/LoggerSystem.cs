using ActorQuorum.Configuration.Sources;
using Akka.Actor;
using Akka.Actor.Setup;
using Akka.Configuration;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.Hosting;

/// <summary>
/// A separate, local actor system that hosts the logger actors listed in <c>akka.loggers</c>, on behalf of <see cref="NodeLoggerFactory"/>.
/// </summary>
/// <remarks>
/// In the node's own actor system, the loggers would miss the first and last log lines, stop at each internal restart of the node, and
/// block the node's event loop while they write.
/// </remarks>
internal sealed class LoggerSystem : IAsyncDisposable
{
    public const int MaxQueuedLines = 4096;

    private const string FixedSettings = """
        akka {
          actor.provider = local
          extensions = []
          log-config-on-start = off
          stdout-logger-class = "Akka.Event.StandardOutLogger"
          stdout-loglevel = WARNING
        }
        """;

    private static readonly TimeSpan s_stopTimeout = TimeSpan.FromSeconds(5);

    private readonly ExtendedActorSystem _system;
    private readonly ActorRefWithCell[] _actors;
    private int _dropped;

    /// <summary>Blocks until the loggers have started.</summary>
    public LoggerSystem(Config section, Type[] loggers, Action<Exception> onError)
    {
        var settings = ConfigurationFactory.ParseString(FixedSettings)
            .WithFallback(ConfiguredAkkaLoggers.Replace(section, loggers))
            .WithFallback("akka.loglevel = INFO")
            .WithFallback(AkkaKeys.Reference);
        var setup = ActorSystemSetup.Create(BootstrapSetup.Create().WithConfig(settings), new EventLoops(onError));
        _system = (ExtendedActorSystem)ActorSystem.Create("actorquorum-log", setup);
        _actors = [.. ((ActorRefWithCell)_system.SystemGuardian).Children.OfType<ActorRefWithCell>()];
        Loggers = new AkkaLoggerFactory(_system);
    }

    public ILoggerFactory Loggers { get; }

    /// <summary>Returns whether every logger's mailbox can accept another line. If not, the line is counted as dropped.</summary>
    public bool TryAdmit()
    {
        if (Array.Exists(_actors, actor => actor.Underlying.NumberOfMessages >= MaxQueuedLines))
        {
            Interlocked.Increment(ref _dropped);
            return false;
        }

        ReportDropped();
        return true;
    }

    /// <summary>Waits for the queued lines first, because Akka stops a logger without letting it write them.</summary>
    public async ValueTask DisposeAsync()
    {
        ReportDropped();
        using var timeout = new CancellationTokenSource(s_stopTimeout);
        Task written = Task.WhenAll(_actors.Select(actor => actor.Ask(new Identify(null), timeout.Token)));
        await written.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await _system.Terminate().WaitAsync(timeout.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private void ReportDropped()
    {
        var dropped = Interlocked.Exchange(ref _dropped, 0);
        if (dropped == 0) return;
        Loggers.CreateLogger("ActorQuorum.Node").LogWarning("{Dropped} log lines were dropped here, because a logger is too slow", dropped);
    }
}
