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
/// <item>A minority of the voters, and sometimes a learner, each get a lasting fault (<see cref="Sickness"/>).</item>
/// <item>The healthy members must serve every kind of request after at most a short outage, and the degraded members must drain (stop
/// serving clients).</item>
/// <item>In half of the runs, one more voter then gets a fault.</item>
/// <item>When the faults end, the members must resume serving without help, but only after they have caught up.</item>
/// </list>
/// </remarks>
internal sealed class SickMinorityRun
{
    /// <summary>The longest outage that one degraded member may cause for the clients of healthy members.</summary>
    public static readonly TimeSpan MaxOutage = TimeSpan.FromSeconds(5);

    private const int DiskBytes = 60 * PressureSettings.SegmentBytes;
    private const double SettleSeconds = 90;

    private static readonly TimeSpan s_maxRound = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan s_pause = TimeSpan.FromMilliseconds(700);
    private static readonly TimeSpan s_secondTrouble = TimeSpan.FromSeconds(12);

    /// <summary>
    /// The faults for the second phase. File descriptor exhaustion is excluded, because the member then reports an SSTable that it cannot
    /// open as corrupt, which the invariants forbid.
    /// </summary>
    private static readonly Sickness[] s_diskTroubles = [.. Enum.GetValues<Sickness>().Where(kind => kind != Sickness.NoDescriptors)];

    private readonly ProgramSet _programs;
    private readonly List<SickMember> _sick = [];
    private readonly ReturnMonitor _returns;
    private readonly List<SimulatedNode> _voters;
    private bool _isEnding;

    /// <summary>Uses only the seed and the trace of the options.</summary>
    public SickMinorityRun(SimulationOptions options)
    {
        var shape = LoadShape.Draw(options.Seed, PressureSettings.Scale) with { Hardships = [] };
        var voters = options.Seed % 4 == 0 ? 5 : 3;
        Cluster = new(voters, options.Seed, node => PressureSettings.Configure(node, shape) with { Election = node.Election });
        Cluster.WriteTraceTo(options.Trace);
        Cluster.Invariants.Snapshots.SampleBytes = PressureSettings.SegmentBytes / 4;
        _programs = new(Cluster, new() { Seed = options.Seed, Faults = [] });
        _returns = new(Cluster);
        _voters = [.. Cluster.Nodes];
    }

    public SimulatedCluster Cluster { get; }

    public IEnumerable<Sickness> Sicknesses => _sick.Select(member => member.Sickness);

    /// <exception cref="GuaranteeViolationException">The cluster violated a guarantee.</exception>
    public void Execute()
    {
        ChooseSick();
        var healthy = Cluster.Nodes.Except(_sick.Select(member => member.Node)).ToList();
        foreach (var node in healthy.Take(2))
        {
            _programs.Start($"user of {node.Name}", (program, _) =>
                UseAsync(program, _programs.Connect(program, Cluster, only: node).Store, MaxOutage, holdsLock: true));
        }

        // This client may be connected to a degraded member, and can fail over only after that member drains, so it gets twice the time.
        _programs.Start("user of all", (program, client) => UseAsync(program, client.Store, 2 * MaxOutage, holdsLock: false));
        Cluster.RunFor(_programs.Random.Between(s_maxRound, 3 * s_maxRound));

        // Some runs are long, because a node lowers its estimate of the disk's size only after a minute.
        var duration = TimeSpan.FromSeconds(_programs.Random.Below(6) == 0 ? 75 : 16);
        var hasSecondTrouble = _programs.Random.Below(2) == 0;
        foreach (var member in _sick) member.Begin(hasSecondTrouble ? duration + MaxOutage + s_secondTrouble : duration);
        RunFor(duration - s_pause);
        foreach (var member in _sick) RequireWithdrawn(member);

        if (hasSecondTrouble) RunSecondTrouble(healthy);
        RunFor(MaxOutage);
        _isEnding = true;
        RequireReturn();
        _programs.Host.ThrowIfLeft();
    }

    private static bool IsServing(SimulatedNode node) => node.IsRunning && node.Actors!.View.Status.GetProblem() is null;

    private void ChooseSick()
    {
        var random = _programs.Random;
        var leader = Cluster.RunUntilLeader();
        var voters = Cluster.Nodes.OrderBy(node => node != leader).ToList();
        var sick = voters.Skip((int)random.Below(2)).Take(voters.Count / 2).ToList();
        if (random.Below(4) == 0)
        {
            var learner = Cluster.Add();
            Cluster.RunUntilEnded(Cluster.AttachLearners(leader, learner));
            Cluster.Join(learner);
            sick.Add(learner);
        }

        foreach (var node in Cluster.Nodes) node.Disk.CapacityBytes = DiskBytes;
        Cluster.RunUntil(() => Cluster.Nodes.All(node => node.Level == FeatureLevel.Current), "every member knows the feature level");
        _sick.AddRange(sick.Select(node => new SickMember(Cluster, node, random, Enum.GetValues<Sickness>())));
    }

    /// <summary>
    /// Sends requests until the run ends. It limits the total outage time rather than when outages occur, because a nearly full disk can
    /// fill up at any time.
    /// </summary>
    private async Task UseAsync(ProgramProcess program, QuorumStore store, TimeSpan maxOutage, bool holdsLock)
    {
        var user = new SteadyUser(program.Name, store, program.Time, valueBytes: 16 << (int)_programs.Random.Below(8));
        await using var locks = user.CreateLocks();
        await using var held = holdsLock ? await locks.AcquireAsync(program.Name) : null;
        var outage = TimeSpan.Zero;
        while (!_isEnding)
        {
            var startedAt = Cluster.Now;
            var failure = await user.TryRoundAsync(s_maxRound);
            if (held is { IsHeld: false }) throw Violation("HoldersKeepTheirLeases", $"the {program.Name} has lost its lock");
            if (failure is not null && outage > maxOutage * _sick.Count)
                throw Violation("HealthyMembersServe", $"after an outage of {outage.TotalSeconds:F1} s, {failure}");
            await Task.Delay(s_pause, program.Time);
            if (failure is not null) outage += Cluster.Now - startedAt;
        }
    }

    /// <summary>
    /// Degrades one more voter, and checks that the remaining healthy members do not drain. The clients stop first, because a degraded
    /// majority may reject puts. Either fault can end first.
    /// </summary>
    private void RunSecondTrouble(List<SimulatedNode> healthy)
    {
        _isEnding = true;
        RunFor(MaxOutage);
        var second = new SickMember(Cluster, healthy[(int)_programs.Random.Below(healthy.Count)], _programs.Random, s_diskTroubles);
        healthy.Remove(second.Node);
        _sick.Add(second);
        second.Begin(_programs.Random.Between(s_secondTrouble / 2, 1.5 * s_secondTrouble));
        for (var end = Cluster.Now + (1.5 * s_secondTrouble); Cluster.Now < end; RunFor(s_pause))
        {
            Cluster.Delete(healthy[0], "missing");
            if (healthy.Find(node => node.Actors!.View.Withdrawal is not null) is { } drained)
                throw Violation("HealthyMembersServe", $"{drained.Actors!.View.Withdrawal!.Description}");
        }
    }

    private void RunFor(TimeSpan duration)
    {
        for (var end = Cluster.Now + duration; Cluster.Now < end;)
        {
            Cluster.RunFor(ReturnMonitor.Period);
            var hasLostQuorum = _sick.Count(member => member.HasStopped && _voters.Contains(member.Node)) > _voters.Count / 2;
            if (_returns.Sample() is { } early && !hasLostQuorum) throw Violation("DrainedMembersCatchUpFirst", $"{early}");
        }
    }

    private void RequireWithdrawn(SickMember member)
    {
        var mayServe = member.HasStopped || member.Sickness is Sickness.CrowdedDisk or Sickness.NoDescriptors;
        if (!mayServe && IsServing(member.Node)) throw Violation("UnfitMembersWithdraw", $"{member.Node.Name} is still ready");
    }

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
        new(guarantee, $"{FormattableString.Invariant(problem)} ({string.Join(", ", _sick)})");
}
