using Akka.Actor;
using Akka.Event;
using Akka.Hosting;
using Akka.Hosting.Logging;

namespace ActorQuorum.AkkaHosting.Discovery;

/// <summary>
/// Suppresses Akka's log message "No seed-nodes configured", which asks for a manual join and is misleading when
/// <see cref="ClusterFormation"/> joins automatically. Akka logs it before any extension runs, and no setting turns it off.
/// </summary>
internal sealed class SeedNodeNotice : LoggerFactoryLogger
{
    private const string Text = "No seed-nodes configured";

    /// <summary>
    /// Adds a log filter for Akka's own loggers. Akka.Hosting's <c>LoggerFactoryLogger</c> ignores filters, so it is replaced with this
    /// subclass.
    /// </summary>
    public static void Hide(AkkaConfigurationBuilder builder)
    {
        var filters = builder.Setups.OfType<LogFilterSetup>().LastOrDefault()?.Filters ?? [];
        builder.AddSetup(new LogFilterBuilder().AddRange(filters).ExcludeMessageContaining(Text).Build());
        var loggers = builder.Configuration.HasValue ? builder.Configuration.Value.GetStringList("akka.loggers", []) : [];
        var original = typeof(LoggerFactoryLogger).AssemblyQualifiedName!;
        var own = typeof(SeedNodeNotice).AssemblyQualifiedName!;
        if (!loggers.Contains(original)) return;
        var names = loggers.Select(name => (name == original ? own : name).ToHocon());
        builder.AddHocon($"akka.loggers = [{string.Join(", ", names)}]", HoconAddMode.Prepend);
    }

    protected override void Log(LogEvent log, ActorPath path)
    {
        if (log is not Info || log.Message?.ToString()?.Contains(Text) != true) base.Log(log, path);
    }
}
