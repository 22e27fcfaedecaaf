using ActorQuorum.Core;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.TestKit.Cluster.UserCode;
using ActorQuorum.TestKit.Timelines;

namespace ActorQuorum.TestKit.Searches;

/// <summary>Names a fault by its occasion and a count, so it stays the same when other faults are dropped.</summary>
internal readonly record struct FaultId(Occasion Occasion, int Count);

/// <summary>The faults of one seed of a <see cref="FaultSearch"/>.</summary>
public sealed class SeededFaults
{
    private const int MaxFaults = 24;
    private const ulong AimedCalls = 3;
    private const int TicksPerRun = 16;

    /// <summary>A request takes about this long.</summary>
    private static readonly TimeSpan s_flight = TimeSpan.FromMilliseconds(4);

    private readonly SimulatedCluster _cluster;
    private readonly SearchOptions _options;
    private readonly IReadOnlyCollection<FaultId>? _only;
    private readonly AimedFaults _faults;
    private readonly Dictionary<Occasion, int> _counts = [];
    private readonly SearchFaults[] _kinds;

    /// <summary>Whether faults of several kinds overlap. Most seeds have one at a time, so that the other programs keep working.</summary>
    private readonly bool _isStorm;

    /// <summary>How often the earlier seeds have gone through all kinds of fault.</summary>
    private readonly ulong _round;
    private bool _hasCalls;
    private TimeSpan _from;
    private TimeSpan _until;

    internal SeededFaults(SimulatedCluster cluster, SearchOptions options, IReadOnlyCollection<FaultId>? only)
    {
        _cluster = cluster;
        _options = options;
        _only = only;
        _faults = new(cluster, options);

        // As in the nemesis, each seed leaves some kinds out, because one kind can mask the bugs that another would show.
        var random = new SplitMix64(cluster.Seed ^ 0xFA17_5EED);
        var allowed = Enum.GetValues<SearchFaults>().Where(kind => int.IsPow2((int)kind) && options.Faults.HasFlag(kind)).ToList();
        _isStorm = cluster.Seed % 4 == 0;
        if (!_isStorm && allowed.Count > 1) allowed.Remove(SearchFaults.NodeCrashes);
        var number = cluster.Seed / (IsAimed ? 2UL : 4UL);
        (_round, var turn) = Math.DivRem(number, (ulong)Math.Max(1, allowed.Count));
        _kinds = [.. allowed.Where((_, index) => index == (int)turn || (_isStorm && random.Below(3) > 0))];
        cluster.UserHost.Reached = Offer;
        cluster.UserHost.Supervise = Supervise;
    }

    internal List<FaultId> Begun { get; } = [];

    internal bool HasRun { get; private set; }

    /// <summary>Half of the seeds take each program, each kind of fault and each of the first calls in turn.</summary>
    private bool IsAimed => _cluster.Seed % 2 == 1;

    /// <summary>Runs the programs under faults, then ends all faults, waits for the programs, and lets the cluster settle.</summary>
    /// <param name="until">The condition to wait for after the faults. By default, each main function must have returned.</param>
    /// <exception cref="TimeoutException">The condition was not met within <see cref="SearchOptions.Timeout"/>.</exception>
    public void Run(Func<bool>? until = null)
    {
        if (_cluster.Programs.Count == 0) throw new InvalidOperationException("there is nothing to test: start the programs first");
        HasRun = true;

        // A long fault at the start would otherwise keep most seeds from disturbing a program's later work.
        _from = _cluster.Now + (_cluster.Seed % 6 == 0 ? Draw(default).Between(TimeSpan.Zero, _options.Duration / 2) : TimeSpan.Zero);
        _until = _cluster.Now + _options.Duration;
        for (var tick = 0; tick < TicksPerRun; tick++)
            _cluster.Simulation.After(_options.Duration * tick / TicksPerRun, () => Offer(new("", "Tick", IsAnswer: false)));
        _cluster.RunFor(_options.Duration);
        var wasIdle = !_hasCalls;
        var seconds = (_options.MaxFault + _options.Timeout).TotalSeconds;
        _cluster.RunUntil(() => _faults.AreOver, "each stopped program has ended, and started again", seconds);
        _cluster.Simulation.Timeline.Note(_cluster.Now, StoryKind.Note, "test", "the faults are over");
        _cluster.RunUntil(
            until ?? (() => _faults.AreOver && _cluster.Programs.All(program => program.IsCompleted || !program.IsRunning)),
            until is null
                ? "each main function returns. If a program runs forever, pass a condition to faults.Run"
                : "the condition of faults.Run",
            _options.Timeout.TotalSeconds);
        _cluster.RunFor(_options.SettleTime);
        if (wasIdle && _hasCalls && Begun.Count == 0 && _kinds.Length > 0)
            throw new InvalidOperationException("the programs made their first call after the faults: raise SearchOptions.Duration");
    }

    private SimulatedProgram? Find(string name) => _cluster.Programs.FirstOrDefault(program => program.Name == name);

    private bool Supervise(string name)
    {
        if (!_options.Faults.HasFlag(SearchFaults.ProgramCrashes) || !HasRun || Find(name) is not { } program) return false;
        _faults.Restart(program);
        return true;
    }

    private void Offer(Occasion occasion)
    {
        _hasCalls |= Find(occasion.Program) is not null;
        if (_kinds.Length == 0 || _cluster.Now < _from || _cluster.Now >= _until) return;
        var count = _counts.GetValueOrDefault(occasion);
        _counts[occasion] = count + 1;
        var id = new FaultId(occasion, count);
        var random = Draw(id);
        var isTick = occasion.Program.Length == 0;
        if (!(IsAimed ? IsAimedAt(id) : IsHitByChance(id, random)) || _only?.Contains(id) == false) return;

        var program = isTick ? _cluster.Programs[(int)random.Below(_cluster.Programs.Count)] : Find(occasion.Program);
        var kind = _kinds[random.Below(_kinds.Length)];
        var spread = isTick ? _options.Duration / TicksPerRun
            : IsAimed || random.Below(2) == 0 ? TimeSpan.Zero
            : occasion.IsAnswer ? s_flight * (1 << (int)random.Below(9))
            : s_flight;
        if (IsAimed && kind == SearchFaults.LostAnswers && !occasion.IsAnswer) AfterNextWrite(Begin);
        else _cluster.Simulation.After(random.Between(TimeSpan.Zero, spread), Begin);

        void Begin()
        {
            if (!_isStorm && !_faults.AreOver) return;
            if (_cluster.Now < _until && Begun.Count < MaxFaults && _faults.TryBegin(kind, program, IsAimed, random)) Begun.Add(id);
        }
    }

    /// <summary>Acts when a write has taken effect, and its answer is on the way. If none does soon, the call was a read.</summary>
    private void AfterNextWrite(Action action)
    {
        var revision = _cluster.Leader?.Revision;
        var deadline = _cluster.Now + (5 * s_flight);
        Poll();

        void Poll()
        {
            if (_cluster.Leader?.Revision > revision) action();
            else if (_cluster.Now < deadline) _cluster.Simulation.After(s_flight / 100, Poll);
        }
    }

    /// <summary>These are the steps before a lock is held, which our own code handles.</summary>
    private static bool IsRoutine(Occasion occasion) =>
        occasion is { Action: "LeaseGrant" or "LeaseRevoke" } or { Action: "Lock", IsAnswer: false };

    /// <summary>An answer is lost while its call is in flight. The other faults come between an answer and the next call.</summary>
    private bool IsAimedAt(FaultId id)
    {
        var (call, program) = Math.DivRem(_round, (ulong)_cluster.Programs.Count);
        var isMoment = id.Occasion.Action == "Lock" || id.Occasion.IsAnswer == (_kinds[0] != SearchFaults.LostAnswers);
        return isMoment && !IsRoutine(id.Occasion) && id.Occasion.Program == _cluster.Programs[(int)program].Name
            && id.Count == (int)(call % AimedCalls);
    }

    /// <summary>The chance falls with the count, so that a program with three calls and one with thousands both get a few faults.</summary>
    private bool IsHitByChance(FaultId id, SplitMix64 random)
    {
        var rarity = id.Occasion.Program.Length == 0 ? (_isStorm ? 4 : 10) : id.Count + (IsRoutine(id.Occasion) ? 12 : 3);
        return random.Below(rarity) == 0;
    }

    private SplitMix64 Draw(FaultId id)
    {
        var state = _cluster.Seed;
        foreach (var next in $"{id.Occasion.Program} {id.Occasion.Action} {id.Occasion.IsAnswer} {id.Count}")
            state = new SplitMix64(state).Next() ^ next;
        return new(state);
    }
}
