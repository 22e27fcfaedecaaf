using System.Collections.Concurrent;

namespace ActorQuorum.GenericHost;

/// <summary>The settings that keep their last valid values, because the current ones are invalid.</summary>
internal sealed class RefusedSettings
{
    private readonly ConcurrentQueue<Func<string?>> _sources = [];

    /// <summary>The reason for each type and name of options.</summary>
    public ConcurrentDictionary<(Type Type, string Name), string> Options { get; } = [];

    public string? Problem => _sources.Select(findProblem => findProblem()).FirstOrDefault(problem => problem is not null);

    public void Follow(Func<string?> findProblem) => _sources.Enqueue(findProblem);
}
