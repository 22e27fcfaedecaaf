namespace ActorQuorum.TestKit.Programs;

/// <summary>
/// Coverage counters for the holders of one lock, lease or singleton in a simulation. Tests assert on them to verify that situations such
/// as a paused holder actually occurred.
/// </summary>
internal sealed record HolderCounts
{
    public long Taken { get; set; }

    /// <summary>How often the next holder was a different process.</summary>
    public long Changed { get; set; }

    /// <summary>Holders that were notified that they had lost the lock.</summary>
    public long Lost { get; set; }

    /// <summary>Holders that were paused, and resumed.</summary>
    public long Paused { get; set; }

    /// <summary>Holders that were still paused when the next holder began.</summary>
    public long ReplacedWhilePaused { get; set; }

    /// <summary>Holders whose lock key the simulated operator deleted, and that noticed the loss.</summary>
    public long Evicted { get; set; }

    /// <summary>The number of steps and messages in which a holder did work that relies on the lock.</summary>
    public long WorkSteps { get; set; }
}
