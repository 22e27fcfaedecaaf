using ActorQuorum.Platform;
using ActorQuorum.Proofs.Loads;
using ActorQuorum.Proofs.Pressure;
using ActorQuorum.Replicas;
using ActorQuorum.Stores;
using ActorQuorum.TestKit;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.TestKit.Cluster.Programs;
using ActorQuorum.TestKit.Programs;

namespace ActorQuorum.Proofs.SickMinorities;

/// <summary>
/// A seeded simulation of gray failures, which checks that a degraded member harms the cluster no more than a crashed one.
/// </summary>
/// <remarks>
/// <list type="number">
/// <item>A minority of the voters, and sometimes a learner, each get a lasting fault (<see cref="Degradation"/>).</item>
/// <item>The healthy members must serve every kind of request after at most a short outage, and the degraded members must drain (stop
/// serving clients).</item>
/// <item>In half of the runs, one more voter then gets a fault.</item>
/// <item>When the faults end, the members must resume serving without help, but only after they have caught up.</item>
/// </list>
/// </remarks>
internal sealed class DegradedMinorityRun
{
    /// <summary>The longest outage that one degraded member may cause for the clients of healthy members.</summary>
    public static readonly TimeSpan MaxOutage = TimeSpan.FromSeconds(5);

    private const int DiskBytes = 60 * PressureSettings.SegmentBytes;
    private const double SettleSeconds = 90;

    private static readonly TimeSpan s_maxRound = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan s_pause = TimeSpan.FromMilliseconds(700);
    private static readonly TimeSpan s_secondFaultDuration = TimeSpan.FromSeconds(12);

    /// <summary>
    /// The faults for the second phase. File descriptor exhaustion is excluded because of a known defect: the member reports an SSTable
    /// that it cannot open as corrupt (see <c>ValueFiles.Read</c>), which the invariants forbid.
    /// </summary>
    private static readonly Degradation[] s_secondFaults =
        [.. Enum.GetValues<Degradation>().Where(kind => kind != Degradation.NoDescriptors)];

    private readonly ProgramSet _programs;
    private readonly List<DegradedMember> _degraded = [];
    private readonly ReturnMonitor _returns;
    private readonly List<SimulatedNode> _voters;
    private bool _shouldClientsStop;

    /// <summary>Uses only the seed and the trace of the options.</summary>
    public DegradedMinorityRun(SimulationOptions options)
    {
        var shape = LoadShape.CreateRandom(options.Seed, PressureSettings.Scale) with { AdverseConditions = [] };
        var voters = options.Seed % 4 == 0 ? 5 : 3;

        // Keep the default election timing, to which MaxOutage refers.
        Cluster = new(voters, options.Seed, node => PressureSettings.Configure(node, shape) with { Election = node.Election });
        Cluster.WriteTraceTo(options.Trace);
        Cluster.Invariants.Snapshots.SampleBytes = PressureSettings.SegmentBytes / 4;
        _programs = new(Cluster, new() { Seed = options.Seed, Faults = [] });
        _returns = new(Cluster);
        _voters = [.. Cluster.Nodes];
    }

    public SimulatedCluster Cluster { get; }

    public IEnumerable<Degradation> Degradations => _degraded.Select(member => member.Degradation);

    /// <exception cref="GuaranteeViolationException">The cluster violated a guarantee.</exception>
    public void Execute()
    {
        ChooseDegradedMembers();
        var healthy = Cluster.Nodes.Except(_degraded.Select(member => member.Node)).ToList();
        foreach (var node in healthy.Take(2))
        {
            _programs.Start($"user of {node.Name}", (program, _) =>
                UseAsync(program, _programs.Connect(program, Cluster, only: node).Store, MaxOutage, holdsLock: true));
        }

        // This client may be connected to a degraded member, and can fail over only after that member drains, so it gets twice the time.
        _programs.Start("user of all", (program, client) => UseAsync(program, client.Store, 2 * MaxOutage, holdsLock: false));
        Cluster.RunFor(_programs.Random.Between(s_maxRound, 3 * s_maxRound));

        // Some runs last more than a minute, because a node takes that long to notice that less of its disk is available to it.
        var duration = TimeSpan.FromSeconds(_programs.Random.OneIn(6) ? 75 : 16);
        var hasSecondFault = _programs.Random.OneIn(2);
        foreach (var member in _degraded) member.Begin(hasSecondFault ? duration + MaxOutage + s_secondFaultDuration : duration);
        RunFor(duration - s_pause);
        foreach (var member in _degraded) RequireDrained(member);

        if (hasSecondFault) RunSecondFault(healthy);
        RunFor(MaxOutage);
        _shouldClientsStop = true;
        RequireReturn();
        _programs.Host.ThrowIfRanOnOtherThread();
    }

    private static bool IsServing(SimulatedNode node) => node.IsRunning && node.Actors!.View.Status.GetProblem() is null;

    private void ChooseDegradedMembers()
    {
        var random = _programs.Random;
        var leader = Cluster.RunUntilLeader();
        var voters = Cluster.Nodes.OrderBy(node => node != leader).ToList();

        // The leader comes first, so it is among the degraded members in half of the runs.
        var degraded = voters.Skip((int)random.Below(2)).Take(voters.Count / 2).ToList();
        if (random.OneIn(4))
        {
            var learner = Cluster.Add();
            Cluster.RunUntilEnded(Cluster.AttachLearners(leader, learner));
            Cluster.Join(learner);
            degraded.Add(learner);
        }

        foreach (var node in Cluster.Nodes) node.Disk.CapacityBytes = DiskBytes;
        Cluster.RunUntil(() => Cluster.Nodes.All(node => node.Level == FeatureLevel.Current), "every member knows the feature level");
        _degraded.AddRange(degraded.Select(node => new DegradedMember(Cluster, node, random, Enum.GetValues<Degradation>())));
    }

    /// <summary>
    /// Sends requests until the run ends. The total time of all failed requests must stay within <paramref name="maxOutage"/> for each
    /// degraded member. Failures are allowed at any moment, because a nearly full disk can fill up long after its fault began.
    /// </summary>
    private async Task UseAsync(ProgramProcess program, QuorumStore store, TimeSpan maxOutage, bool holdsLock)
    {
        var probe = new AvailabilityProbeClient(program.Name, store, program.Time, valueBytes: 16 * _programs.Random.PickPowerOfTwo(8));
        await using var locks = probe.CreateLocks();
        await using var held = holdsLock ? await locks.AcquireAsync(program.Name) : null;
        var outage = TimeSpan.Zero;
        while (!_shouldClientsStop)
        {
            var startedAt = Cluster.Now;
            var failure = await probe.TryRoundAsync(s_maxRound);
            if (held is { IsHeld: false }) throw Violation("HoldersKeepTheirLeases", $"the {program.Name} has lost its lock");
            if (failure is not null && outage > maxOutage * _degraded.Count)
                throw Violation("HealthyMembersServe", $"after an outage of {outage.TotalSeconds:F1} s, {failure}");
            await Task.Delay(s_pause, program.Time);
            if (failure is not null) outage += Cluster.Now - startedAt;
        }
    }

    /// <summary>
    /// Degrades one more voter, and checks that the remaining healthy members do not drain. The clients stop first, because a degraded
    /// majority may reject puts. Either fault can end first.
    /// </summary>
    private void RunSecondFault(List<SimulatedNode> healthy)
    {
        _shouldClientsStop = true;
        RunFor(MaxOutage);
        var second = new DegradedMember(Cluster, _programs.Random.Pick(healthy), _programs.Random, s_secondFaults);
        healthy.Remove(second.Node);
        _degraded.Add(second);
        second.Begin(_programs.Random.Between(s_secondFaultDuration / 2, 1.5 * s_secondFaultDuration));
        for (var end = Cluster.Now + (1.5 * s_secondFaultDuration); Cluster.Now < end; RunFor(s_pause))
        {
            // A delete is accepted even on a full disk, so it keeps the log moving.
            Cluster.Delete(healthy[0], "missing");
            if (healthy.Find(node => node.Actors!.View.DrainReason is not null) is { } drained)
                throw Violation("HealthyMembersServe", $"{drained.Actors!.View.DrainReason!.Description}");
        }
    }

    private void RunFor(TimeSpan duration)
    {
        for (var end = Cluster.Now + duration; Cluster.Now < end;)
        {
            Cluster.RunFor(ReturnMonitor.Period);

            // The check for members that serve again too early applies only while a majority of the voters has never stopped.
            var hasLostQuorum = _degraded.Count(member => member.HasStopped && _voters.Contains(member.Node)) > _voters.Count / 2;
            if (_returns.Sample() is { } early && !hasLostQuorum) throw Violation("DrainedMembersCatchUpFirst", $"{early}");
        }
    }

    private void RequireDrained(DegradedMember member)
    {
        // A degraded member must drain, unless it has stopped at some point and been restarted, or has a fault that still lets it serve.
        var mayServe = member.HasStopped || member.Degradation is Degradation.CrowdedDisk or Degradation.NoDescriptors;
        if (!mayServe && IsServing(member.Node)) throw Violation("UnfitMembersWithdraw", $"{member.Node.Name} is still ready");
    }

    /// <summary>Waits until every member serves clients again.</summary>
    private void RequireReturn()
    {
        var deadline = Cluster.Now + TimeSpan.FromSeconds(SettleSeconds);
        while (Cluster.Nodes.FirstOrDefault(node => !IsServing(node)) is { } absent)
        {
            var reason = absent.Failure?.Message ?? absent.Actors?.View.Status.GetProblem();
            if (Cluster.Now > deadline) throw Violation("CuredMembersReturn", $"{absent.Name} is not ready: {reason}");
            RunFor(s_pause);
        }

        Cluster.RunUntilConverged(SettleSeconds);
    }

    private GuaranteeViolationException Violation(string guarantee, FormattableString problem) =>
        new(guarantee, $"{FormattableString.Invariant(problem)} ({string.Join(", ", _degraded)})");
}
