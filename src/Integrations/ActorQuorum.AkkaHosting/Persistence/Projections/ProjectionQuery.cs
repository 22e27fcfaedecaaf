namespace ActorQuorum.AkkaHosting;

/// <summary>Selects the events that a projection receives.</summary>
public sealed class ProjectionQuery
{
    private ProjectionQuery(string? tag) => Tag = tag;

    /// <summary>All events of the journal.</summary>
    public static ProjectionQuery AllEvents { get; } = new(tag: null);

    internal string? Tag { get; }

    /// <summary>Selects the events that have the given tag.</summary>
    /// <param name="tag">The tag.</param>
    /// <returns>The query.</returns>
    public static ProjectionQuery ByTag(string tag) => new(tag ?? throw new ArgumentNullException(nameof(tag)));
}
