using System.Collections.Immutable;
using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Core.Raft.Members;
using ActorQuorum.Core.Raft.Turns;
using ActorQuorum.Replicas;
using ActorQuorum.StateMachine.Views;

namespace ActorQuorum.Duties;

/// <summary>Asks the StorageActor to report when it has applied each index.</summary>
internal sealed record AwaitIndexes(ImmutableArray<(long RequestId, long Index)> Waits);

/// <summary>Gives the duties the node's state and time, and sends their commands.</summary>
/// <param name="node">The node.</param>
/// <param name="now">Returns the monotonic time.</param>
/// <param name="tell">Sends a message to the actor that handles its type.</param>
internal sealed class DutyContext(Replica node, Func<TimeSpan> now, Action<object> tell)
{
    /// <summary>The continuations of commands and waits. Their ids are negative, so that they differ from those of clients.</summary>
    private readonly Dictionary<long, Action<bool>> _continuations = [];
    private long _lastId;
    private bool _isCaughtUp;

    public Replica Node => node;

    public TimeSpan Now => now();

    /// <summary>The wall clock. Use it only for what must outlast the process.</summary>
    public TimeProvider Clock { get; init; } = TimeProvider.System;

    public PublishedState State => node.View.State;

    /// <summary>
    /// The role, term and leader as last reported to the duties. The published status can be ahead. Acting on it would carry a duty's
    /// timers from an earlier term into the new one.
    /// </summary>
    public CoreStatus Core { get; private set; } = CoreStatus.Initial;

    public bool IsLeading => Core.Role == Role.Leader;

    /// <summary>Whether this node leads, and has applied all entries of earlier leaders.</summary>
    public bool IsCaughtUp => IsLeading && _isCaughtUp;

    /// <summary>The latest configuration. Empty until the core has reported one.</summary>
    public Membership Membership { get; set; } = Membership.Empty;

    /// <summary>The members of the latest configuration. Until there is one, they come from the node's settings.</summary>
    public IEnumerable<MemberId> MemberIds => Membership.Members.IsEmpty
        ? node.View.FirstMembers.Select(member => member.Id)
        : Membership.Members.Select(member => member.Id);

    /// <summary>Adopts a new status. Returns true if this node has become the leader, which cancels all earlier continuations.</summary>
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
    /// Proposes an entry for the current term only. If this node loses the leadership and regains it, another leader may have made the
    /// entry wrong in between.
    /// </summary>
    /// <param name="payload">The command.</param>
    /// <param name="ended">Called with true if the core refused the entry, and with false once its index is applied.</param>
    /// <param name="kind">The kind of the entry.</param>
    public void Propose(ReadOnlyMemory<byte> payload, Action<bool> ended, EntryKind kind = EntryKind.Command)
    {
        _continuations.Add(--_lastId, ended);
        tell(new Propose(_lastId, payload) { Kind = kind, OnlyInTerm = Core.Term });
    }

    /// <summary>Continues once an index is applied, and the duties have heard of all lease changes up to it.</summary>
    public void WhenApplied(long index, Action then)
    {
        _continuations.Add(--_lastId, _ => then());
        tell(new AwaitIndexes([(_lastId, index)]));
    }

    public void Tell(object message) => tell(message);

    public void Continue(long id, bool isRefused)
    {
        if (_continuations.Remove(id, out var continuation)) continuation(isRefused);
    }
}
