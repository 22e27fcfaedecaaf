using ActorQuorum.TestKit.Invariants;

namespace ActorQuorum.TestKit.Voting;

/// <summary>
/// Counts the events in a simulated broadcast election, so that tests can verify that cases such as failover were actually exercised.
/// </summary>
public record VotingCoverage
{
    /// <summary>How often a node began to act as master.</summary>
    public long Masterships { get; set; }

    /// <summary>How often a master stopped acting.</summary>
    public long StepDowns { get; set; }

    /// <summary>How often a master stepped down because it had not heard from a majority in time.</summary>
    public long LeasesLost { get; set; }

    /// <summary>
    /// The number of formations that were bootstrapped. A <i>formation</i> is a group of nodes that started electing masters independently
    /// of any other group.
    /// </summary>
    public long Formations { get; set; }

    /// <summary>How often a node moved to another formation.</summary>
    public long FormationSwitches { get; set; }

    /// <summary>How often a node waited for a majority.</summary>
    public long Waits { get; set; }

    /// <summary>The number of nodes that stopped because they saw no majority.</summary>
    public long MinorityStops { get; set; }

    /// <summary>The number of nodes that stopped after a split vote.</summary>
    public long SplitStops { get; set; }

    /// <summary>The number of nodes that left gracefully.</summary>
    public long Dispatches { get; set; }

    /// <summary>The number of nodes that stopped because their name was taken.</summary>
    public long NamesRefused { get; set; }

    /// <summary>The number of faults that were injected.</summary>
    public long Faults { get; set; }

    /// <summary>The number of messages that were sent.</summary>
    public long Messages { get; set; }

    /// <summary>Adds the counts of another run.</summary>
    public void Add(VotingCoverage other)
    {
        ArgumentNullException.ThrowIfNull(other);
        Counters.Add(this, other);
    }
}
