using System.Collections.Frozen;
using ActorQuorum.Actors.Checks;
using ActorQuorum.Actors.Logs;
using ActorQuorum.Actors.Snapshots;
using ActorQuorum.Actors.Startup;
using ActorQuorum.Actors.Storage;
using ActorQuorum.Core.Raft;
using ActorQuorum.Metrics;
using ActorQuorum.Remoting;
using ActorQuorum.Remoting.Messages;
using Akka.Actor;

namespace ActorQuorum.Actors;

/// <summary>Runs the Raft core. Passes inputs to it, and carries out its effects once per turn.</summary>
internal sealed class ElectionActor(
    NodeContext context, RaftCore core, IPeers peers, NodeTally tally, MessageLog log, IdentityLog identity, int turnLimit)
    : TurnActor(context.Environment, turnLimit)
{
    private readonly HashSet<MemberId> _sendingSnapshotsTo = [];
    private CoreStatus _status = CoreStatus.From(core);
    private bool _hasSnapshotArrived;

    /// <summary>The indexes of the entries for which a caller on this node is awaiting a result.</summary>
    private readonly HashSet<long> _awaitedIndexes = [];

    public TroubleWatch? Troubles { get; init; }

    protected override void Handle(object message)
    {
        switch (message)
        {
            case Received received: OnReceived(received); break;
            case Tick tick: OnTick(tick); break;
            case RaftInput input: Step(input); break;
            case RepairMember repair: Repair(repair); break;
            case InspectElection(var inspection): inspection.AddElection(core, context.Now); break;
            default: Unhandled(message); break;
        }
    }

    protected override void EndTurn()
    {
        var effects = core.EndTurn();
        log.Sent(effects);

        // The leader writes to disk in parallel with its followers. Only messages that depend on the write wait for it.
        foreach (var message in effects.Messages) Send(message);
        if (effects.Persist is { } persist) context.Storage.Tell(new PersistWork(persist));
        Apply(effects);
        SendToSnapshotActor(effects);
        SendToNodeActor(effects);
        core.BeginTurn();
    }

    private void Step(RaftInput input)
    {
        core.Step(context.Now, input);
        _hasSnapshotArrived |= input is SnapshotArrived;
        if (input is SnapshotInstalled(var metadata)) _awaitedIndexes.RemoveWhere(index => index <= metadata.Index);
    }

    private void OnReceived(Received input)
    {
        log.Received(input.Message);
        if (input.Message is HeartbeatReply reply)
        {
            tally.FindPeer(reply.From)?.HeartbeatAnswered(reply.Round, context.Now, tally.RoundTripSeconds);
            if (context.WatchesHeartbeats && core.Role == Role.Leader) context.Node.Tell(new MemberAnswered(reply.From));
            Troubles?.Report(reply.From, reply.Trouble);
        }

        Step(input);
    }

    private void OnTick(Tick tick)
    {
        context.Clock.Tell(ClockMessage.ElectionTicked);
        Step(tick);
        identity.Check(core, context.Now);
        Troubles?.Check(core, context.Now);
    }

    private void Send(RaftMessage message)
    {
        var peer = tally.FindPeer(message.To);
        if (message is Heartbeat heartbeat) peer?.HeartbeatSent(heartbeat.Round, context.Now);
        var wasSent = peers.Send(message);
        peer?.RecordSend(wasSent);
    }

    /// <summary>Orders the repair only if all voters are still reachable. A voter may have crashed since reporting its hash.</summary>
    private void Repair(RepairMember repair)
    {
        if (core.AreAllVotersHealthy(context.Now)) peers.Send(repair.Member, new DigestMismatch(repair.CheckNumber));
    }

    private void Apply(Effects effects)
    {
        foreach (var accepted in effects.Accepted) _awaitedIndexes.Add(accepted.Index);
        if (effects.Apply.IsEmpty) return;
        IReadOnlySet<long> awaited = FrozenSet<long>.Empty;
        if (_awaitedIndexes.Count > 0)
        {
            HashSet<long> found = [];
            foreach (var entry in effects.Apply)
                if (_awaitedIndexes.Remove(entry.Index))
                    found.Add(entry.Index);
            awaited = found;
        }

        context.Storage.Tell(new ApplyWork(effects.Apply, awaited));
    }

    private void SendToSnapshotActor(Effects effects)
    {
        // Cancel obsolete transfers before starting new ones, because a follower can receive only one snapshot at a time.
        if (_sendingSnapshotsTo.Count > 0) _sendingSnapshotsTo.RemoveWhere(TryWithdrawSnapshot);
        foreach (var to in effects.SnapshotRequests)
        {
            _sendingSnapshotsTo.Add(to);
            var follower = core.Followers.First(follower => follower.Id == to);
            context.Snapshots.Tell(new SendSnapshot(to, core.Term, follower.SnapshotIndex, follower.OutgrewRetention));
        }

        if (!_hasSnapshotArrived) return;
        _hasSnapshotArrived = false;
        context.Snapshots.Tell(new SnapshotDecided(effects.InstallSnapshot));
    }

    /// <summary>Cancels a transfer if this node lost leadership, or if the follower caught up or was removed.</summary>
    private bool TryWithdrawSnapshot(MemberId to)
    {
        foreach (var follower in core.Followers)
            if (follower.Id == to && follower.IsSnapshotting)
                return false;
        context.Snapshots.Tell(new WithdrawSnapshot(to));
        return true;
    }

    private void SendToNodeActor(Effects effects)
    {
        var status = CoreStatus.From(core);
        var membership = GetMembershipTurn(effects);
        var hasChanges = status != _status || membership is not null || effects.Accepted.Count > 0 || effects.Refused.Count > 0
            || effects.Reads.Count > 0 || effects.RoleChanges.Count > 0;
        if (!hasChanges) return;
        _status = status;
        context.Node.Tell(new ElectionTurn(
            [.. effects.Accepted], [.. effects.Refused], [.. effects.Reads], [.. effects.RoleChanges], status)
        {
            Membership = membership,
        });
    }

    private static MembershipTurn? GetMembershipTurn(Effects effects) =>
        effects.ChangesDone.Count == 0 && effects.ChangesRefused.Count == 0 && effects.Configuration is null
            ? null
            : new([.. effects.ChangesDone], [.. effects.ChangesRefused], effects.Configuration);
}
