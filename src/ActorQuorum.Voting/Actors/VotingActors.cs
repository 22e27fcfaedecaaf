using ActorQuorum.Actors;
using ActorQuorum.Actors.Shared;
using ActorQuorum.Core.Voting;
using ActorQuorum.Core.Voting.Members;
using ActorQuorum.Remoting;
using ActorQuorum.RoleScripting;
using ActorQuorum.Voting.Discovery;
using ActorQuorum.Voting.Epochs;
using Akka.Actor;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.Voting.Actors;

/// <summary>
/// Creates and holds the four actors of a node in the broadcast election, both in production and in the simulator: the node actor
/// (discovery), the election actor (the protocol), the storage actor (epochs) and the clock actor (ticks).
/// </summary>
internal sealed class VotingActors(ActorHost host, VotingCore core, VotingView view, ITimer timer)
{
    /// <summary>The maximum number of messages that an actor handles in one batch.</summary>
    public const int TurnMessages = 1024;

    public VotingView View => view;

    /// <summary>The election's state machine. It is not thread-safe, so only the single-threaded simulator may use it.</summary>
    public VotingCore Core => core;

    public IActorRef Node => host.Node;

    /// <summary>The VotingElectionActor, which also receives connection events.</summary>
    public IActorRef Election => host.Election;

    /// <summary>Starts the actors. The caller starts the discovery and the connections afterwards.</summary>
    public static VotingActors Start(ActorHost host, VotingSetup setup)
    {
        var options = setup.Options.Validate();
        var core = new VotingCore(options, setup.Epochs.Current, host.Now);
        var view = new VotingView(options.Self);
        var votingScripts = new VotingScripts();
        if (setup.Roles is { } scripts) view.RoleChanged += change => scripts.ReportRole(votingScripts.ToScriptRole(change));
        var schedule = new AnnouncementSchedule(setup.FirstPause, setup.MaxPause, options.Seed);
        var log = new VotingLogger(setup.Logger, options.Self.Name, new(host.Time, VotingPeers.WarningPeriod));
        var disk = host.StartDiskThread("disk");
        host.Node = host.Start("node", () => new VotingNodeActor(host, view, setup.Discovery, schedule, setup.Stopped));
        host.Storage = host.Start("storage", () => new EpochActor(host, setup.Epochs, disk));
        host.Election = host.Start("election", () => new VotingElectionActor(host, core, setup.Peers, view, log));
        host.Clock = host.Start("clock", () => new ClockActor(host));

        // No actor sends a message before the first tick, so start the timer only after all actor references are set.
        var timer = host.Time.CreateTimer(_ => host.Clock.Tell(ClockMessage.TimerFired), null, options.Tick, options.Tick);
        return new(host, core, view, timer);
    }

    /// <summary>Reports that another node has announced itself by broadcast.</summary>
    public void OnDiscovered(VotingMember member) => host.Node.Tell(new PeerFound(member));

    /// <summary>Leaves the election after telling the other nodes. Then calls <see cref="VotingSetup.Stopped"/>.</summary>
    public void Leave() => host.Election.Tell(Dispatch.Instance);

    /// <summary>Stops the clock. The node sends no more heartbeats.</summary>
    public void StopClock() => timer.Dispose();

    /// <summary>Stops accepting epochs, and calls <paramref name="stopped"/> once the latest epoch is durable.</summary>
    public void StopEpochs(Action stopped) => host.Storage.Tell(new StopEpochs(stopped));
}

/// <summary>The settings and dependencies of a voting node's actors, supplied by the real host or the simulator.</summary>
internal sealed record VotingSetup
{
    public required VotingOptions Options { get; init; }

    public required IEpochStore Epochs { get; init; }

    public required IPeers Peers { get; init; }

    /// <summary>Finds other nodes by broadcast; null disables discovery.</summary>
    public PeerDiscovery? Discovery { get; init; }

    /// <summary>The initial interval between announcements.</summary>
    public TimeSpan FirstPause { get; init; } = TimeSpan.FromMilliseconds(100);

    /// <summary>The maximum interval between announcements.</summary>
    public TimeSpan MaxPause { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>The scripts that run when the node becomes master or stops being master; null for none.</summary>
    public RoleScripts? Roles { get; init; }

    public required ILogger Logger { get; init; }

    /// <summary>Called once when the node leaves the election, after it has sent its last message.</summary>
    public required Action<VotingStop> Stopped { get; init; }
}

/// <summary>
/// Translates role changes for the <i>role scripts</i>, the user's commands that run when the node becomes master or stops being master.
/// The class is stateful and must receive every change in order.
/// </summary>
internal sealed class VotingScripts
{
    /// <summary>
    /// The fencing token at the start of the current master's tenure. A master can raise its epoch, and thus its token, without a new
    /// election.
    /// </summary>
    private Fence _tenureStart;

    /// <summary>Returns the node's role after a change. A master that only raises its epoch is not reported as newly elected.</summary>
    public ScriptRole ToScriptRole(VotingRoleChange change)
    {
        var fence = Fence.FromEpoch(change.Formation, change.Epoch);
        if (change is not { Previous: VotingRole.Master, Role: VotingRole.Master }) _tenureStart = fence;
        return new(change.Role == VotingRole.Master, change.Master ?? "", fence) { InitialFence = _tenureStart };
    }
}
