using System.Collections.Concurrent;

namespace ActorQuorum.GenericHost;

/// <summary>The settings that keep their last valid values, because the current ones are invalid.</summary>
internal sealed class RefusedSettings
{
    private readonly ConcurrentQueue<Func<bool>> _sources = [];

    /// <summary>The reason for each type and name of options.</summary>
    public ConcurrentDictionary<(Type Type, string Name), string> Options { get; } = [];

    public bool HasDocument => _sources.Any(hasRefusedDocument => hasRefusedDocument());

    public void Follow(Func<bool> hasRefusedDocument) => _sources.Enqueue(hasRefusedDocument);
}
