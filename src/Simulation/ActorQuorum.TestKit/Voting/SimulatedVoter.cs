using System.Globalization;
using ActorQuorum.Actors.Shared;
using ActorQuorum.Core.Voting;
using ActorQuorum.Core.Voting.Members;
using ActorQuorum.TestKit.Disk;
using ActorQuorum.TestKit.Processes;
using ActorQuorum.Voting.Actors;
using ActorQuorum.Voting.Discovery;
using ActorQuorum.Voting.Epochs;
using Microsoft.Extensions.Logging.Abstractions;

namespace ActorQuorum.TestKit.Voting;

/// <summary>
/// One machine in a simulated broadcast election, the logless protocol in which nodes find each other by UDP broadcast and elect a master.
/// It runs the production actors in a simulated process, on a simulated disk and network, and is owned by a <see cref="VotingCluster"/>.
/// </summary>
internal sealed class SimulatedVoter(
    int number, string name, Simulation simulation, VotingNetwork network, Action<SimulatedVoter> stepped, Action<SimulatedVoter> stopped)
{
    private const ulong ClusterId = 0xC0457A47;
    private const string DataDirectory = "data";
    private const long UnixTimeAtStartMs = 1_700_000_000_000;
    private DriftingClock _clock = new(simulation);
    private SimulatedProcess? _process;
    private EpochFile? _epochs;
    private long _startedAt;

    public int Number => number;

    public string Name => name;

    public int Port { get; private set; }

    /// <summary>The node's identity since its latest start; null before the first start.</summary>
    public VotingMember? Self { get; private set; }

    /// <summary>The disk, which survives a crash.</summary>
    public SimulatedDisk Disk { get; } = new(simulation.Random.Next());

    public DiskLatency DiskLatency { get; set; } = DiskLatency.Fast;

    /// <summary>
    /// The maximum random delay before an actor handles a batch of messages (a <i>turn</i>), which simulates a busy machine.
    /// </summary>
    public TimeSpan MaxTurnDelay { get; set; }

    public long ClockDriftPerMillion
    {
        get => _clock.DriftPerMillion;
        set => _clock.DriftPerMillion = value;
    }

    public bool IsRunning => _process is { IsStopped: false };

    /// <summary>Why the process failed, or null.</summary>
    public Exception? Failure => _process?.Failure;

    /// <summary>Why the node stopped itself, or null.</summary>
    public VotingStop? Stop { get; private set; }

    /// <summary>The age of the process, according to its own clock.</summary>
    public TimeSpan Age => _clock.GetElapsedTime(_startedAt);

    /// <summary>The epoch (this election's counterpart of a Raft term) that is stored on the node's disk.</summary>
    public VotingEpoch StoredEpoch => _epochs?.Current ?? VotingEpoch.None;

    /// <summary>Whether the node is acting as master, according to its own clock.</summary>
    public bool IsActing => IsRunning && Core.IsActing(Age);

    /// <summary>
    /// Whether the node is configured to wait, instead of electing a master, while it can reach only a minority of the members.
    /// </summary>
    public bool WaitsInMinority { get; private set; }

    public VotingActors? Actors { get; private set; }

    public VotingCore Core => Actors?.Core ?? throw new InvalidOperationException($"{Name} is not running");

    public void Start(int port, Func<VotingOptions, VotingOptions>? configure = null)
    {
        Port = port;
        Stop = null;
        var host = string.Create(CultureInfo.InvariantCulture, $"10.{Number >> 8}.{Number & 255}.1");
        var birthMs = UnixTimeAtStartMs + (long)simulation.Now.TotalMilliseconds;
        var id = VotingMember.ComputeId(Name, host, port, birthMs, simulation.Random.Next());
        var self = Self = new(id, Name, host, port, birthMs);
        var options = new VotingOptions { Self = self, Seed = simulation.Random.Next() };
        if (configure is not null) options = configure(options);
        WaitsInMinority = options.OnMinority == OnMinority.Wait;
        _clock = new(simulation) { DriftPerMillion = ClockDriftPerMillion };
        _startedAt = _clock.GetTimestamp();
        var process = _process = new(simulation, Number, _clock, () => MaxTurnDelay);
        _epochs = EpochFile.Open(Disk, DataDirectory, ClusterId);
        var endpoint = new VotingEndpoint(Number, self, ClusterId, process, network);
        var discovery = new PeerDiscovery(endpoint, ClusterId, self, NullLogger.Instance, new(_clock, TimeSpan.FromSeconds(1)));
        var actors = Actors = endpoint.Actors = VotingActors.Start(CreateActorHost(process), new()
        {
            Options = options, Epochs = _epochs, Peers = endpoint.Peers, Discovery = discovery,
            Logger = NullLogger.Instance, Stopped = stop => OnStopped(process, stop),
        });
        network.Join(endpoint);
        discovery.Start(actors.OnDiscovered);
        process.Stepped = () => stepped(this);
    }

    /// <summary>
    /// Kills the process between two steps. <paramref name="mode"/> determines what happens to bytes that were not flushed.
    /// </summary>
    public void Crash(CrashMode mode = CrashMode.ProcessOnly)
    {
        if (!IsRunning) return;
        Terminate();
        Disk.Crash(mode);
    }

    public void Pause(TimeSpan duration)
    {
        // The new pause replaces the current one, so a zero duration ends it.
        _process?.EndPause();
        _process?.Pause(duration);
    }

    public void Leave()
    {
        if (IsRunning) Actors!.Leave();
    }

    public override string ToString() => !IsRunning ? $"{Number} {Name}: down {Stop?.Reason}{Failure?.Message}"
        : $"{Number} {Name} ({Self!.Id}) {Core.Role}, master {Core.Master?.Name ?? "-"}, epoch {Core.Epoch}, {Core.Participation}, "
            + $"roster {Core.Roster.Stamp.Counter}.{Core.Roster.Stamp.Version} "
            + $"[{string.Join(' ', Core.Roster.Members.Select(entry => entry.Member.Name))}], "
            + $"others [{string.Join(' ', Core.Others.Select(other => $"{other.Member.Name}:{other.State}"))}]";

    /// <summary>
    /// Creates a host for the actors that also checks the invariants before each batch of messages, because one step can handle several
    /// batches.
    /// </summary>
    private ActorHost CreateActorHost(SimulatedProcess process)
    {
        var actorHost = process.CreateActorHost(VotingActors.TurnMessages, _ => DiskLatency);
        var limitTurn = actorHost.LimitTurn!;
        actorHost.LimitTurn = waiting =>
        {
            stepped(this);
            return limitTurn(waiting);
        };
        return actorHost;
    }

    /// <summary>Terminates the process after the current step, so that the node's last messages are still sent.</summary>
    private void OnStopped(SimulatedProcess process, VotingStop stop)
    {
        Stop = stop;
        stopped(this);
        simulation.After(TimeSpan.Zero, () =>
        {
            if (_process == process && IsRunning) Terminate();
        });
    }

    private void Terminate()
    {
        stepped(this);
        _process!.Crash();
        network.Leave(Self!.Id);
        _epochs!.Dispose();
        Actors = null;
    }
}
