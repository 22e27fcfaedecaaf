using System.Runtime.CompilerServices;
using ActorQuorum.AkkaHosting.Persistence.Projections;
using ActorQuorum.JournalFormats;
using Akka.Hosting;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace ActorQuorum.AkkaHosting;

/// <summary>Adds projections of a journal to an actor system that Akka.Hosting creates.</summary>
public static class QuorumProjectionExtensions
{
    private static readonly ConditionalWeakTable<AkkaConfigurationBuilder, List<HostedProjection>> s_projections = [];

    /// <summary>
    /// Adds a projection, which builds a read model by passing each event of a query to a handler at least once. All replicas that make
    /// this call share the work. The projection stores its offsets, retries a batch after an error, and registers the health check
    /// <c>quorum-projection-NAME</c>, whose failure status is <see cref="HealthStatus.Degraded"/> so that it does not fail a readiness
    /// probe. You must also call <c>WithQuorumPersistence</c>.
    /// </summary>
    /// <param name="builder">The builder.</param>
    /// <param name="name">
    /// The name under which the offsets are stored: 1 to 64 letters, digits, dots, hyphens and underscores. A projection with a new name
    /// starts at the first event.
    /// </param>
    /// <param name="query">The events that the handler receives.</param>
    /// <param name="handle">
    /// Handles a batch. Its writes to <see cref="ProjectionBatch.Transaction"/>, or to <see cref="ProjectionBatch.DbTransaction"/> if the
    /// projection has a database, happen exactly once.
    /// </param>
    /// <param name="configure">A callback that changes the settings, or null.</param>
    /// <returns>The same builder.</returns>
    /// <exception cref="ArgumentException">The name or a setting is invalid, or the name is in use.</exception>
    public static AkkaConfigurationBuilder WithQuorumProjection(
        this AkkaConfigurationBuilder builder, string name, ProjectionQuery query, Func<ProjectionBatch, Task> handle,
        Action<QuorumProjectionOptions>? configure = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentNullException.ThrowIfNull(name);
        ArgumentNullException.ThrowIfNull(query);
        ArgumentNullException.ThrowIfNull(handle);
        if (!PersistenceKeys.IsName(name))
            throw new ArgumentException($"'{name}' is not a valid projection name: {PersistenceKeys.NameRule}.", nameof(name));
        var options = new QuorumProjectionOptions();
        configure?.Invoke(options);
        if (options.FindProblem() is { } problem) throw new ArgumentException($"The projection '{name}': {problem}.", nameof(configure));
        var all = s_projections.GetOrCreateValue(builder);

        // Two projections with one name would each get a part of the events.
        if (all.Exists(other => other.Name == name))
            throw new ArgumentException($"The projection '{name}' is added twice.", nameof(name));
        var projection = new HostedProjection(name, query, handle, options);
        all.Add(projection);
        return builder
            .AddHocon(HostedProjection.PhaseSettings, HoconAddMode.Append)
            .WithHealthCheck($"quorum-projection-{name}", projection, HealthStatus.Degraded, ["akka", "quorum", "projection"])
            .AddStartup((system, _) =>
            {
                projection.Start(system);
                return projection.WaitForRegistrationAsync(system, all);
            });
    }
}
