using System.Collections.Immutable;
using System.Threading.Channels;
using ActorQuorum.Core.Voting;
using ActorQuorum.Core.Voting.Members;
using ActorQuorum.Remoting.Messages;
using CoreChange = ActorQuorum.Core.Voting.VotingRoleChange;
using CoreRole = ActorQuorum.Core.Voting.VotingRole;

namespace ActorQuorum.Voting.Actors;

/// <summary>
/// The thread-safe, published state of a node in the broadcast election. The election actor writes it, and <see cref="VotingNode"/> serves
/// its status and its stream of role changes from it.
/// </summary>
internal sealed class VotingView
{
    /// <summary>Limits both the unread changes per listener and the list of departed nodes.</summary>
    private const int MaxItems = 4096;

    private readonly Lock _gate = new();
    private readonly List<Channel<VotingRoleChange>> _listeners = [];
    private ImmutableArray<MemberView> _others = [];
    private ImmutableArray<VotingMember> _departed = [];
    private volatile VotingStatus _status;
    private VotingRoleChange _current = new(VotingRole.None, null, 0, 0, VotingRole.None);
    private bool _isClosed;

    public VotingView(VotingMember self) => _status = new() { Name = self.Name, Address = PeerContact.GetAddress(self).Address };

    /// <summary>Raised synchronously by the VotingElectionActor for each change of role, master or epoch.</summary>
    public event Action<VotingRoleChange>? RoleChanged;

    public VotingStatus Status => _status;

    public bool IsConnected => _status.Connected.Count > 0;

    /// <summary>The number of changes of the role, master or epoch.</summary>
    public long Changes { get; private set; }

    public void Update(in ElectionSnapshot snapshot)
    {
        lock (_gate)
        {
            if (_isClosed) return;
            var status = _status with
            {
                Role = ToRole(snapshot.Role),
                Master = snapshot.Master?.Name,
                Formation = snapshot.Epoch.Formation.Salt,
                Epoch = snapshot.Epoch.Counter,
            };
            if (snapshot.Others != _others)
            {
                _others = snapshot.Others;
                status = status with { Connected = GetNames(MemberState.Live), Lost = GetNames(MemberState.Lost) };
            }

            _status = status;
        }
    }

    /// <summary>
    /// Updates the list of nodes that left gracefully. The state machine forgets them after a while, but operators still want to see them.
    /// </summary>
    public void Update(VotingEvent votingEvent)
    {
        var departed = votingEvent switch
        {
            MemberDispatched(var member) => [.. Without(member).TakeLast(MaxItems - 1), member],
            MemberAdded(var member, _) => Without(member),
            MemberReturned(var member, _) => Without(member),
            _ => _departed,
        };
        if (departed == _departed) return;
        _departed = departed;
        lock (_gate) _status = _status with { Dispatched = [.. _departed.Select(member => member.Name).Order(StringComparer.Ordinal)] };
    }

    public void PublishRoleChange(CoreChange change)
    {
        VotingRoleChange current;
        lock (_gate)
        {
            if (_isClosed) return;
            Changes++;
            current = _current = new(
                ToRole(change.To), change.Master?.Name, change.Epoch.Formation.Salt, change.Epoch.Counter, ToRole(change.From));
            foreach (var listener in _listeners)
            {
                if (!listener.Writer.TryWrite(_current))
                    listener.Writer.TryComplete(
                        new InvalidOperationException($"The reader of role changes fell {MaxItems} changes behind."));
            }
        }

        RoleChanged?.Invoke(current);
    }

    /// <summary>Returns a channel with the current state and each later change.</summary>
    public Channel<VotingRoleChange> Listen()
    {
        var listener = Channel.CreateBounded<VotingRoleChange>(
            new BoundedChannelOptions(MaxItems) { SingleReader = true, AllowSynchronousContinuations = false });
        lock (_gate)
        {
            listener.Writer.TryWrite(_current with { Previous = VotingRole.None });
            if (_isClosed) listener.Writer.TryComplete();
            else _listeners.Add(listener);
        }

        return listener;
    }

    public void StopListening(Channel<VotingRoleChange> listener)
    {
        lock (_gate) _listeners.Remove(listener);
    }

    /// <summary>Completes all listeners when the node stops. If the node had a role, they first receive a change to no role.</summary>
    public void Close()
    {
        lock (_gate)
        {
            if (_isClosed) return;
            _isClosed = true;
            var last = new VotingRoleChange(VotingRole.None, null, _current.Formation, _current.Epoch, _current.Role);
            foreach (var listener in _listeners)
            {
                if (_current.Role != VotingRole.None) listener.Writer.TryWrite(last);
                listener.Writer.TryComplete();
            }

            _current = last;
            _status = _status with { Role = VotingRole.None, Master = null };
        }
    }

    private static VotingRole ToRole(CoreRole role) => role switch
    {
        CoreRole.Master => VotingRole.Master,
        CoreRole.Slave => VotingRole.Slave,
        _ => VotingRole.None,
    };

    private ImmutableArray<VotingMember> Without(VotingMember member) =>
        _departed.RemoveAll(former => former.Id == member.Id || member.IsRestartOf(former));

    private IReadOnlyList<string> GetNames(MemberState state) =>
        [.. _others.Where(other => other.State == state).Select(other => other.Member.Name).Order(StringComparer.Ordinal)];
}
