using ActorQuorum.StateMachine.History;
using ActorQuorum.StateMachine.Watches;

namespace ActorQuorum.Server.Watches;

/// <summary>One watch within a stream. Only the stream's sender task accesses it.</summary>
internal sealed class StreamWatch(long id)
{
    public long Id { get; } = id;

    public int SizeBytes { get; init; }

    public Watch Changes { get; set; } = null!;

    /// <summary>Sends the next events.</summary>
    public Func<ValueTask> Read { get; set; } = null!;

    /// <summary>Whether events include the previous version.</summary>
    public bool WantsPrevious { get; init; }

    public bool WantsProgress { get; init; }

    /// <summary>Whether large responses are split.</summary>
    public bool WantsFragments { get; init; }

    /// <summary>Whether the watch has had no events in the current progress period.</summary>
    public bool IsQuiet { get; set; } = true;

    public bool IsClosed { get; set; }

    public KeyVersion? GetPrevious(KeyVersion change) => WantsPrevious ? Changes.GetPrevious(change) : null;
}
