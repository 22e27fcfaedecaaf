using System.Collections.Immutable;
using ActorQuorum.Actors.Requests;
using ActorQuorum.Core.Raft;
using ActorQuorum.Core.Raft.Members;
using ActorQuorum.Remoting;
using Akka.Actor;

namespace ActorQuorum.Actors;

/// <content>Routes membership changes like commands, and keeps the peer connections in sync with the membership.</content>
internal sealed partial class NodeActor
{
    /// <summary>How long the connection to a removed member stays open, so that it receives the last messages.</summary>
    private static readonly TimeSpan s_disconnectDelay = TimeSpan.FromSeconds(1);

    private readonly SortedDictionary<MemberId, TimeSpan> _pendingDisconnects = [];
    private ImmutableArray<MemberId> _connected = [];
    private Membership _membership = Membership.Empty;

    /// <summary>The members of the latest configuration. Until the core has reported one, they come from the node's settings.</summary>
    private IEnumerable<MemberId> MemberIds =>
        _membership.Members.IsEmpty ? view.FirstMembers.Select(member => member.Id) : _membership.Members.Select(member => member.Id);

    private void ProposeChange(Request request)
    {
        if (!MembershipChange.TryDecode(request.Payload.Span, out var change))
        {
            Fail(request, QuorumError.Refused,
                $"a request of {request.Payload.Length} bytes is not a valid membership change; run the same release on all nodes");
            return;
        }

        request.Stage = RequestStage.InCore;
        context.Election.Tell(new ChangeMembers(request.Id, change!));
    }

    private void OnMembershipTurn(MembershipTurn turn)
    {
        foreach (var done in turn.Done)
            if (_pending.Find(done.RequestId) is { } request && _pending.Remove(request))
                request.ReplyTo.Answer(new(0, null, view.Revision, done.Membership.Encode()));
        foreach (var refused in turn.Refused)
            if (_pending.Find(refused.RequestId) is { } request)
                OnChangeRefused(request, refused);
    }

    /// <summary>Retries the change if this node is not the leader or is not ready yet. Any other refusal fails the request.</summary>
    private void OnChangeRefused(Request request, ChangeRefused refused)
    {
        switch (refused.Refusal)
        {
            case MembershipRefusal.NotLeader: Requeue(request); break;
            case MembershipRefusal.NotReady: _pending.Defer(request); break;
            default: Fail(request, ToError(refused.Refusal), refused.Text); break;
        }
    }

    private static QuorumError ToError(MembershipRefusal refusal) => refusal switch
    {
        MembershipRefusal.ChangeInProgress => QuorumError.ChangeInProgress,
        MembershipRefusal.AlreadyMember => QuorumError.AlreadyAMember,
        MembershipRefusal.NoSuchMember => QuorumError.NoSuchMember,
        MembershipRefusal.LearnerNotReady => QuorumError.LearnerBehind,
        MembershipRefusal.NotLearner => QuorumError.NotALearner,
        MembershipRefusal.LastVoter or MembershipRefusal.NoMajority => QuorumError.TooFewVoters,
        MembershipRefusal.TooMany => QuorumError.TooManyMembers,
        MembershipRefusal.Malformed => QuorumError.Refused,
        _ => QuorumError.OutcomeUnknown,
    };

    /// <summary>
    /// Connects to all members of the latest configuration, committed or not, because a new member has to receive the log.
    /// Disconnects a removed member only after the removal is committed and the core has notified the member.
    /// </summary>
    private void ApplyConfiguration(ConfigurationInUse configuration)
    {
        view.ApplyConfiguration(configuration);
        _membership = configuration.Latest;
        if (_membership.Members.IsEmpty) return;
        _pending.MemberCount = _membership.Members.Length;
        var peersToKeep = new SortedSet<MemberId>();
        foreach (var member in configuration.Latest.Members.Concat(configuration.Departing))
        {
            if (member.Id == self) continue;
            peersToKeep.Add(member.Id);
            var known = view.ToMemberInfo(member);
            if (known.PeerAddress.Length > 0) peers.Connect(member.Id, new PeerAddress(known.Name, known.PeerAddress));
            if (tally.FindPeer(member.Id) is null) tally.AddPeer(member.Id, known.Name);
            _pendingDisconnects.Remove(member.Id);
        }

        foreach (var peer in GetConnectedMembers())
            if (!peersToKeep.Contains(peer) && configuration.IsCommitted)
                _pendingDisconnects.TryAdd(peer, context.Now + s_disconnectDelay);
            else
                peersToKeep.Add(peer);
        _connected = [.. peersToKeep];
    }

    /// <summary>Returns the peers that this node keeps connections to. Initially, these come from the node's settings.</summary>
    private IEnumerable<MemberId> GetConnectedMembers() =>
        _connected.IsEmpty ? view.FirstMembers.Select(member => member.Id).Where(id => id != self) : _connected;

    private void DisconnectRemovedMembers()
    {
        if (_pendingDisconnects.Count == 0) return;
        foreach (var (peer, due) in _pendingDisconnects.ToList())
        {
            if (context.Now < due || peer == view.Core.Leader) continue;
            _pendingDisconnects.Remove(peer);
            peers.Disconnect(peer);
        }
    }
}
