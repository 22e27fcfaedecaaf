using System.Collections.Immutable;
using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Core.Raft.Members;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Platform;
using ActorQuorum.Replicas;
using ActorQuorum.StateMachine.Views;

namespace ActorQuorum.BackgroundTasks;

/// <summary>Asks the StorageActor to report when it has applied each index.</summary>
internal sealed record AwaitIndexes(ImmutableArray<(long RequestId, long Index)> Waits);

/// <summary>
/// The environment of a node's background tasks (see <see cref="IBackgroundTask"/>): the node's published state, the time, and a way to
/// propose log entries and continue once they are applied. Only the NodeActor calls it, so it needs no locks.
/// </summary>
/// <param name="replica">The node's published state.</param>
/// <param name="now">Returns the monotonic time.</param>
/// <param name="tell">Sends a message to the actor that handles its type.</param>
internal sealed class BackgroundTaskContext(ReplicaView replica, Func<TimeSpan> now, Action<object> tell)
{
    /// <summary>
    /// The callbacks of pending proposals and index waits, by request ID. The IDs are negative, so that they cannot collide with those of
    /// client requests.
    /// </summary>
    private readonly Dictionary<long, Action<bool>> _continuations = [];
    private long _lastId;
    private bool _isCaughtUp;

    public ReplicaView Replica => replica;

    public MemberId Self => replica.Self;

    public string Name => replica.Name;

    public TimeSpan Now => now();

    /// <summary>The wall clock. Use it only for what must outlast the process.</summary>
    public TimeProvider Clock { get; init; } = TimeProvider.System;

    /// <summary>The lowest feature level at which this release serves.</summary>
    public int PreviousLevel { get; init; } = FeatureLevel.Previous;

    public PublishedState State => replica.State;

    /// <summary>
    /// The role, term and leader as last reported to the background tasks. Tasks must use this instead of the published status, which can
    /// show a new term before they have received <see cref="Elected"/> and reset their timers.
    /// </summary>
    public CoreStatus Core { get; private set; } = CoreStatus.Initial;

    public bool IsLeading => Core.Role == Role.Leader;

    /// <summary>Whether this node leads, and has applied all entries of earlier leaders.</summary>
    public bool IsCaughtUp => IsLeading && _isCaughtUp;

    /// <summary>The latest cluster configuration. Empty until the Raft core has reported one.</summary>
    public Membership Membership { get; set; } = Membership.Empty;

    /// <summary>The members of the latest configuration. Until there is one, they come from the node's settings.</summary>
    public IEnumerable<MemberId> MemberIds => Membership.Members.IsEmpty
        ? replica.FirstMembers.Select(member => member.Id)
        : Membership.Members.Select(member => member.Id);

    public IEnumerable<MemberId> OtherMemberIds => MemberIds.Where(member => member != Self);

    /// <summary>
    /// Records a new Raft status. Returns true if this node has just become the leader, in which case all pending callbacks are dropped.
    /// </summary>
    public bool Update(CoreStatus status)
    {
        var isElected = status.Role == Role.Leader && !(IsLeading && Core.Term == status.Term);
        Core = status;
        if (!isElected) return false;
        _continuations.Clear();
        _isCaughtUp = false;
        WhenApplied(status.LastIndex, () => _isCaughtUp = true);
        return true;
    }

    /// <summary>
    /// Proposes a log entry that may be appended only in the current term. If this node lost and regained the leadership in between,
    /// another leader's entries could have made the proposal wrong.
    /// </summary>
    /// <param name="payload">The command.</param>
    /// <param name="onCompleted">Called with true if the Raft core rejected the entry, and with false once its index is applied.</param>
    /// <param name="kind">The kind of the entry.</param>
    public void Propose(ReadOnlyMemory<byte> payload, Action<bool> onCompleted, EntryKind kind = EntryKind.Command)
    {
        _continuations.Add(--_lastId, onCompleted);
        tell(new Propose(_lastId, payload) { Kind = kind, OnlyInTerm = Core.Term });
    }

    /// <summary>
    /// Runs a callback once a log index is applied and the background tasks have been notified of all lease changes up to it.
    /// </summary>
    public void WhenApplied(long index, Action onApplied)
    {
        _continuations.Add(--_lastId, _ => onApplied());
        tell(new AwaitIndexes([(_lastId, index)]));
    }

    public string NameOf(MemberId member) => replica.NameOf(member);

    public void Tell(object message) => tell(message);

    /// <summary>Runs the callback of a proposal or index wait that has completed.</summary>
    public void Continue(long id, bool isRejected)
    {
        if (_continuations.Remove(id, out var continuation)) continuation(isRejected);
    }
}
