using System.Runtime.CompilerServices;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.GenericHost;

/// <summary>
/// Keeps the leader health check from filling a follower's log with errors. .NET logs each failed health check as an error, but the leader
/// check fails on every healthy follower. A log filter would hide the failures of all checks, so this class gives .NET's health check
/// service a logger that lowers only the follower entries to the debug level.
/// </summary>
internal static class FollowerProbeLogger
{
    public static void AddTo(IServiceCollection services)
    {
        // Native AOT cannot construct the generic logger type at run time, so the entries keep their level there.
        if (!RuntimeFeature.IsDynamicCodeSupported) return;
        var registered = new ServiceCollection().AddHealthChecks().Services.First(added => added.ServiceType == typeof(HealthCheckService));
        if (registered.ImplementationType is not { } service) return;
        services.TryAddSingleton(typeof(ILogger<>).MakeGenericType(service), typeof(DowngradingLogger<>).MakeGenericType(service));
    }

    private sealed class DowngradingLogger<T>(ILoggerFactory loggers) : ILogger<T>
    {
        private readonly ILogger _inner = loggers.CreateLogger<T>();

        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => _inner.BeginScope(state);

        public bool IsEnabled(LogLevel logLevel) => _inner.IsEnabled(logLevel);

        public void Log<TState>(
            LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
        {
            var isFollower = state is IReadOnlyList<KeyValuePair<string, object?>> fields && fields.Any(field =>
                field is { Key: "HealthCheckDescription", Value: string text }
                && text.StartsWith(HostLeaderCheck.FollowerPrefix, StringComparison.Ordinal));
            _inner.Log(isFollower ? LogLevel.Debug : logLevel, eventId, state, exception, formatter);
        }
    }
}
