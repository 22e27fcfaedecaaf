using System.Collections.Concurrent;

namespace ActorQuorum.GenericHost;

/// <summary>
/// Tracks which settings from the cluster were rejected as invalid, so that their last valid values are still in use. Configuration
/// providers and options factories report here, and the readiness health check is degraded while anything is reported.
/// </summary>
internal sealed class RejectedSettings
{
    private readonly ConcurrentQueue<Func<string?>> _problemSources = [];

    /// <summary>The error message for each rejected options instance, by options type and name.</summary>
    public ConcurrentDictionary<(Type Type, string Name), string> Options { get; } = [];

    /// <summary>The first problem that a registered configuration provider reports, or null.</summary>
    public string? Problem => _problemSources.Select(findProblem => findProblem()).FirstOrDefault(problem => problem is not null);

    public void AddProblemSource(Func<string?> findProblem) => _problemSources.Enqueue(findProblem);
}
