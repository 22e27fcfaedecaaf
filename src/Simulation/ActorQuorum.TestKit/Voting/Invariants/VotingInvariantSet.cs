using ActorQuorum.Core.Voting;
using ActorQuorum.Core.Voting.Members;
using ActorQuorum.TestKit.Processes;

namespace ActorQuorum.TestKit.Voting.Invariants;

/// <summary>
/// Checks all invariants of one simulated broadcast election after each step of a node, and updates the run's coverage counters.
/// </summary>
internal sealed class VotingInvariantSet(VotingCluster cluster)
{
    private readonly NoFailure _failures = new();
    private readonly OneActingMaster _oneActing = new();
    private readonly NodeInMinorityStops _minorityStops = new(cluster);
    private readonly ActsForMajority _forMajority = new(cluster);
    private readonly VotingInvariant[] _onChange = [new OneMasterPerEpoch(), new EpochsRise(), new ActsOnceSettled()];
    private readonly SortedSet<FormationId> _formations = [];
    private readonly SortedDictionary<int, VotingEpoch> _storedEpochs = [];
    private readonly SortedDictionary<int, VoterView> _lastViews = [];

    public VotingCoverage Coverage { get; } = new();

    public void Stepped(SimulatedVoter voter)
    {
        _failures.Check(voter);
        if (!voter.IsRunning || voter.Actors is null) return;
        var before = _lastViews.GetValueOrDefault(voter.Number);
        var now = VoterView.Of(voter);

        // The node has restarted, which gives it a new member ID, so compare with an empty state.
        if (before.Id != now.Id) before = new(now.Id, default, default, default, default);
        if (_storedEpochs.GetValueOrDefault(voter.Number) != voter.StoredEpoch) _forMajority.RecordStoredEpoch(voter);
        _storedEpochs[voter.Number] = voter.StoredEpoch;
        _oneActing.Stepped(voter, before, now);
        _minorityStops.Stepped(voter, before, now);

        // The two checks above depend on the passage of time, so they run at every step. The remaining ones run only when the node's state
        // has changed.
        if (now == before) return;
        _lastViews[voter.Number] = now;
        cluster.Simulation.Trace.Add(
            TraceKind.State, voter.Number, now.Epoch.Counter, (long)now.Role, (long)now.Epoch.Formation.Salt, now.Acting.Counter);
        _forMajority.Stepped(voter, before, now);
        foreach (var invariant in _onChange) invariant.Stepped(voter, before, now);
        UpdateCoverage(voter, before, now);
    }

    /// <summary>
    /// Counts the transitions. <c>Acting</c> is the epoch (term) in which the node acts as master, and a formation is an independently
    /// bootstrapped group of nodes.
    /// </summary>
    private void UpdateCoverage(SimulatedVoter voter, VoterView before, VoterView now)
    {
        if (now.Acting != before.Acting && !now.Acting.IsNone) Coverage.Masterships++;
        if (now.Acting.IsNone && !before.Acting.IsNone) Coverage.StepDowns++;
        if (now.Acting.IsNone && !before.Acting.IsNone && voter.Age >= voter.Core.ActingUntil) Coverage.LeasesLost++;
        if (now.Participation == Participation.Waiting && before.Participation != Participation.Waiting) Coverage.Waits++;
        if (!now.Acting.IsNone && _formations.Add(now.Acting.Formation)) Coverage.Formations++;
        if (now.Epoch.Formation != before.Epoch.Formation && !now.Epoch.IsNone && !before.Epoch.IsNone) Coverage.FormationSwitches++;
    }
}
