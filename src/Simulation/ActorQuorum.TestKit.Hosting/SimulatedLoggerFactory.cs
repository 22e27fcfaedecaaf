using ActorQuorum.GenericHost;
using ActorQuorum.LiveSettings;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.TestKit.Cluster.UserCode;
using Akka.Event;
using Microsoft.Extensions.Logging;
using LogLevel = Microsoft.Extensions.Logging.LogLevel;

namespace ActorQuorum.TestKit.Hosting;

/// <summary>
/// The logger factory of a <see cref="SimulatedHost"/>, which writes the application's log to the simulation's trace. It also reports
/// logged exceptions to the simulation, because the host and ActorQuorum's leader services reveal a failed service only by logging it.
/// </summary>
internal sealed class SimulatedLoggerFactory(UserProcess process) : ILoggerFactory
{
    /// <summary>The logger categories of the components that catch and log exceptions from the application's code.</summary>
    private static readonly string[] s_supervisorCategories =
        [typeof(LeaderScope).Namespace!, typeof(QuorumConfigurationProvider).Namespace!, "Microsoft.AspNetCore.Diagnostics"];

    private static readonly string[] s_requestCategories = ["Microsoft.AspNetCore.", "System.Net.Http."];

    public ILogger CreateLogger(string categoryName) => new Logger(process, categoryName);

    public void AddProvider(ILoggerProvider provider)
    {
    }

    public void Dispose()
    {
    }

    private sealed class Logger(UserProcess process, string category) : ILogger
    {
        /// <summary>The timeline already shows each HTTP request, for which these categories would add several lines.</summary>
        private readonly LogLevel _minLevel = s_requestCategories.Any(known => category.StartsWith(known, StringComparison.Ordinal))
            ? LogLevel.Warning
            : LogLevel.Information;

        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => logLevel >= _minLevel && logLevel != LogLevel.None;

        public void Log<TState>(
            LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
        {
            if (!IsEnabled(logLevel) || process.Process.IsStopped) return;
            var text = formatter(state, exception);
            process.Host.Log(process.Name, logLevel switch
            {
                LogLevel.Information => new Info(exception, process.Name, typeof(SimulatedProgram), text),
                LogLevel.Warning => new Warning(exception, process.Name, typeof(SimulatedProgram), text),
                _ => new Error(exception, process.Name, typeof(SimulatedProgram), text),
            });
            if (exception is null) return;
            var isHost = category.StartsWith("Microsoft.Extensions.Hosting.", StringComparison.Ordinal)
                || category == "Akka.Hosting.AkkaHostedService";

            // A critical error of the host fails the process. Any other exception that the host or ActorQuorum logs came from the
            // application's code and was swallowed. Errors that the application logs itself are reported separately.
            if (isHost && logLevel == LogLevel.Critical) process.Fail(exception);
            else if (isHost || s_supervisorCategories.Any(own => category.StartsWith(own, StringComparison.Ordinal)))
                process.OnSwallowedException(exception, isUserError: true);
            else if (logLevel >= LogLevel.Error) process.Host.OnLoggedError(exception);
        }
    }
}
