using ActorQuorum.Core.Voting;
using ActorQuorum.TestKit.Processes;
using ActorQuorum.TestKit.Voting.Invariants;

namespace ActorQuorum.TestKit.Voting;

/// <summary>
/// Simulates the broadcast election, in which nodes find each other by UDP broadcast and elect a master without a replicated log. It runs
/// the production actors and state machine on a single thread in virtual time, reproducibly from a seed. Only the scheduler, the clock, the
/// network and the disk are simulated, and all invariants are checked at every step.
/// </summary>
internal sealed class VotingCluster
{
    private readonly VotingInvariantSet _invariants;
    private readonly List<SimulatedVoter> _voters = [];
    private readonly SortedSet<MemberId> _stoppedMembers = [];

    public VotingCluster(ulong seed)
    {
        Simulation = new(seed);
        Network = new(Simulation, encodesMessages: seed % 2 == 1);
        _invariants = new(this);
    }

    /// <summary>All machines, including those whose node is stopped.</summary>
    public IReadOnlyList<SimulatedVoter> Voters => _voters;

    public Simulation Simulation { get; }

    public VotingNetwork Network { get; }

    public TimeSpan Now => Simulation.Now;

    public VotingCoverage Coverage => _invariants.Coverage;

    public IEnumerable<SimulatedVoter> Running => _voters.Where(voter => voter.IsRunning);

    public IEnumerable<SimulatedVoter> Masters => Running.Where(voter => voter.IsActing);

    /// <summary>Returns the first machine whose node has this name.</summary>
    public SimulatedVoter this[string name] => _voters.First(voter => voter.Name == name);

    /// <summary>Adds a machine without starting its node.</summary>
    public SimulatedVoter Add(string name)
    {
        var voter = new SimulatedVoter(_voters.Count + 1, name, Simulation, Network, _invariants.Stepped, OnStopped);
        _voters.Add(voter);
        return voter;
    }

    public bool HasAnnouncedLeaving(MemberId memberId) =>
        _stoppedMembers.Contains(memberId)
            || _voters.Exists(voter => voter.Self?.Id == memberId && voter.IsRunning && voter.Core.IsLeaving);

    /// <summary>Adds a machine, and starts its node.</summary>
    public SimulatedVoter Start(string name, int port = 8080, Func<VotingOptions, VotingOptions>? configure = null)
    {
        var voter = Add(name);
        voter.Start(port, configure);
        return voter;
    }

    /// <summary>Cuts the network between these machines and all others.</summary>
    public void Disconnect(IReadOnlyCollection<SimulatedVoter> side)
    {
        foreach (var one in side)
        {
            foreach (var other in _voters.Except(side))
            {
                Network.Links.Cut(one.Number, other.Number);
                Network.Links.Cut(other.Number, one.Number);
            }
        }
    }

    /// <summary>Whether exactly one node acts as master, and all running nodes follow that master and are in its member list.</summary>
    public bool IsAgreed()
    {
        if (Masters.ToArray() is not [var master]) return false;

        // The roster is the master's member list. It must be stable and contain exactly the running nodes. Each node must follow that
        // master, in the master's epoch (the counterpart of a Raft term), and have the same version (Stamp) of the roster.
        var roster = master.Core.Roster;
        return !roster.IsChanging && roster.Members.Length == Running.Count()
            && Running.All(voter => voter.Core.Master?.Id == master.Self!.Id && voter.Core.Epoch == master.Core.ActingEpoch
                && voter.Core.Roster.Stamp == roster.Stamp
                && roster.Contains(voter.Self!.Id));
    }

    private void OnStopped(SimulatedVoter voter)
    {
        _stoppedMembers.Add(voter.Self!.Id);
        switch (voter.Stop!.Reason)
        {
            // Dispatched means that the node has left gracefully, MoreLostThanLive that it was in a minority, and NoMajority that a vote
            // was split. The remaining reason is that its name was taken.
            case VotingStopReason.Dispatched: Coverage.Dispatches++; break;
            case VotingStopReason.MoreLostThanLive: Coverage.MinorityStops++; break;
            case VotingStopReason.NoMajority: Coverage.SplitStops++; break;
            default: Coverage.NamesRefused++; break;
        }

        Simulation.Trace.Add(TraceKind.Fault, $"{voter.Number} {voter.Name} stops: {voter.Stop.Reason}");
    }

    public string Describe() => string.Join('\n', _voters);
}
