namespace ActorQuorum.TestKit.Programs;

/// <summary>Counts what happened to the holders of a lock, a lease or a singleton.</summary>
internal sealed record HolderCounts
{
    public long Taken { get; set; }

    /// <summary>How often the next holder was another program.</summary>
    public long Changed { get; set; }

    /// <summary>Holders that were told to stop.</summary>
    public long Lost { get; set; }

    /// <summary>Holders that were paused, and resumed.</summary>
    public long Paused { get; set; }

    /// <summary>Holders that were still paused when the next holder began.</summary>
    public long ReplacedWhilePaused { get; set; }

    /// <summary>Holders whose key was deleted by the operator, and that learned of it.</summary>
    public long Evicted { get; set; }

    /// <summary>Steps and messages in which a holder worked.</summary>
    public long WorkSteps { get; set; }

    public void Add(HolderCounts other)
    {
        Taken += other.Taken;
        Changed += other.Changed;
        Lost += other.Lost;
        Paused += other.Paused;
        ReplacedWhilePaused += other.ReplacedWhilePaused;
        Evicted += other.Evicted;
        WorkSteps += other.WorkSteps;
    }
}
