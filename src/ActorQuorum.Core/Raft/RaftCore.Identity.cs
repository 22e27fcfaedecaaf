using System.Collections.Immutable;
using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Core.Raft.Members;
using ActorQuorum.Core.Raft.Messages;

namespace ActorQuorum.Core.Raft;

// Cluster bootstrap, and protection against members that lose their disks. This is not part of the Raft paper, which assumes that a member
// never forgets its vote or the entries that it acknowledged. Each data directory has a unique, increasing number, its "incarnation". A
// member is "proven", meaning that it votes and counts for quorums, only after the cluster has recorded ("bound") its incarnation. That
// happens in one of two ways. (1) At bootstrap ("founding"), the initial members ("founders") exchange Introduction messages. Each stores
// the list of all their incarnations, and starts voting once all the others have stored the same list. (2) Later, a new or wiped member
// introduces itself to the leader, which binds it in a configuration entry. The member starts voting once that entry is committed.
internal sealed partial class RaftCore
{
    private readonly SortedDictionary<MemberId, Introduction> _introductions = [];

    /// <summary>
    /// The index after which the cluster's own log begins. It is zero, unless the cluster was bootstrapped from a backup (the "seed"), in
    /// which case it is the backup's last index.
    /// </summary>
    private readonly long _seedIndex;
    private bool _isReplaced;
    private (ImmutableArray<Voter> View, ulong Fingerprint) _fingerprint = ([], 0);

    /// <summary>
    /// Whether the cluster was bootstrapped with a different incarnation of this member. If so, a log entry must bind the current
    /// incarnation.
    /// </summary>
    public bool IsReplaced => _isReplaced;

    /// <summary>The initial members that this node must still hear from to bootstrap the cluster; none if it can already vote.</summary>
    public ImmutableArray<MemberId> UnknownFounders =>
        CanVote || IsFoundingOver ? [] : [.. _options.Members.Where(id => id != Self && !_introductions.ContainsKey(id))];

    /// <summary>Whether this data directory took part in the bootstrap, and the cluster still has exactly its initial members.</summary>
    public bool IsAsFounded =>
        CanVote && FoundingView.Contains(new(Self, _options.Incarnation)) && Membership.Members.Length == FoundingView.Length
        && FoundingView.All(founder => IsMember(founder.Id));

    /// <summary>The stored list of the initial members and their incarnations. Empty until this node has heard from all of them.</summary>
    private ImmutableArray<Voter> FoundingView => _state.Founding;

    /// <summary>
    /// A hash of the initial members and their incarnations. It is cached, because every heartbeat and AppendEntries carries it.
    /// </summary>
    private ulong Fingerprint
    {
        get
        {
            if (_fingerprint.View != FoundingView) _fingerprint = (FoundingView, HardState.ComputeFingerprint(FoundingView));
            return _fingerprint.Fingerprint;
        }
    }

    /// <summary>
    /// Whether the cluster has already been bootstrapped: this node was told to join, replaces an initial member, has heard from a leader
    /// or has log entries. Such a node must never bootstrap a second cluster, even if other members that lost their disks invite it to.
    /// </summary>
    private bool IsFoundingOver => _options.IsJoining || _isReplaced || !_lastLeader.IsNone || _log.LastIndex > _seedIndex;

    /// <summary>A sole member bootstraps its cluster immediately. In a larger cluster, the members introduce themselves first.</summary>
    private void StartIdentity()
    {
        _introductionDeadline = _now;
        if (!CanVote && !IsFoundingOver && _options.Members.Length == 1) FoundCluster([new(Self, _options.Incarnation)]);
    }

    private void Introduce()
    {
        _introductionDeadline = _now + _options.Heartbeat;
        foreach (var other in Others()) Send(IntroductionTo(other));
        if (!Leader.IsNone && !IsMember(Leader)) Send(IntroductionTo(Leader));
    }

    private Introduction IntroductionTo(MemberId other)
    {
        var phase = CanVote ? FoundingPhase.Proven : FoundingView.IsEmpty ? FoundingPhase.Gathering : FoundingPhase.Prepared;
        return new(_options.Group, Self, other, Term, _options.Incarnation, phase, FoundingView) { Contact = _options.Contact };
    }

    /// <summary>
    /// Handles another member's announcement of its incarnation. If this node is proven, it replies to an unproven sender and, as the
    /// leader, binds the sender. A proven sender is bound only if the configuration has no incarnation for it, as after it was removed and
    /// added again. If this node is not proven yet, it continues the bootstrap.
    /// </summary>
    private void OnIntroduction(Introduction introduction)
    {
        if (CanVote)
        {
            if (!IsKnown(introduction.From)) return;
            if (introduction.Phase != FoundingPhase.Proven) Send(IntroductionTo(introduction.From));
            else if (Membership.Find(introduction.From) is not { Incarnation: 0 }) return;
            if (IsFromOtherAddress(introduction)) return;
            Bind(introduction.From, introduction.Incarnation, introduction.Contact);
            return;
        }

        if (_isReplaced || !_options.Members.Contains(introduction.From)) return;
        if (introduction.Phase == FoundingPhase.Proven)
        {
            LearnFounders(introduction);
            return;
        }

        if (IsFoundingOver) return;

        // Incarnations only increase, so a lower one identifies a delayed message from the sender's previous data directory.
        var isCurrent = !_introductions.TryGetValue(introduction.From, out var known) || introduction.Incarnation >= known.Incarnation;
        if (!isCurrent) return;
        _introductions[introduction.From] = introduction;
        Prepare();
    }

    /// <summary>
    /// Whether the leader's cluster was bootstrapped separately from this node's. For example, a node configured as the only member
    /// bootstraps a new cluster after losing its disk, even if the original cluster has grown since. The two logs may then hold different
    /// entries with the same index and term, so the node must ignore the original cluster's leader.
    /// </summary>
    private bool HasOtherInitialMembers(ulong founding) => CanVote && founding != 0 && Fingerprint != 0 && founding != Fingerprint;

    /// <summary>Whether a message proves that a different cluster uses the same cluster ID.</summary>
    /// <remarks>
    /// A heartbeat carries the hash of its cluster's initial members, which can be compared. A RequestVote has no hash, so it is proof only
    /// if three conditions hold:
    /// <list type="number">
    /// <item>The sender is unknown.</item>
    /// <item>This node is the leader, or is a sole initial member with an empty log.</item>
    /// <item>The sender's log is ahead of this node's, which rules out a removed member of this cluster.</item>
    /// </list>
    /// </remarks>
    public bool IsFromOtherCluster(RaftMessage message) => message switch
    {
        Heartbeat heartbeat => HasOtherInitialMembers(heartbeat.Founding),
        RequestVote request => !IsKnown(request.From)
            && (Role == Role.Leader || (FoundingView.Length == 1 && _log.LastIndex == 0))
            && _log.IsUpToDate(request.LastLogIndex - 1, request.LastLogTerm),
        _ => false,
    };

    /// <summary>
    /// Whether the sender reports a different address than the member's stored one, and has not replied at the stored address. It may be a
    /// node of another cluster with the same names, and binding it would take the vote away from the real member.
    /// </summary>
    private bool IsFromOtherAddress(Introduction introduction) =>
        Membership.Find(introduction.From) is { Incarnation: > 0, Contact.PeerAddress: { Length: > 0 } stored }
        && introduction.Contact?.PeerAddress != stored
        && FindProgress(introduction.From)?.Incarnation != introduction.Incarnation;

    /// <summary>
    /// Whether the node is a member, or was an initial member. A removed initial member still gets replies, so that it learns that the
    /// bootstrap is over.
    /// </summary>
    private bool IsKnown(MemberId id) => IsMember(id) || FoundingView.Any(founder => founder.Id == id);

    /// <summary>
    /// Whether this member has been added but not bound yet. It keeps introducing itself, because the leader may not know its name.
    /// </summary>
    private bool IsUnbound => Membership.Find(Self) is { Incarnation: 0 };

    /// <summary>Whether the log binds a later incarnation of this member. If so, this node must no longer vote.</summary>
    private bool IsSuperseded => Membership.GetIncarnation(Self) > _options.Incarnation;

    /// <summary>
    /// Whether this node or the candidate runs on a data directory that has been replaced. A member running on both its old and its new
    /// directory would otherwise have two votes. A higher incarnation is accepted, because this node may not have its binding entry yet.
    /// </summary>
    private bool UsesOldIncarnation(RequestVote request) =>
        IsSuperseded || request.Incarnation < Membership.GetIncarnation(request.From);

    /// <summary>
    /// Learns the initial members from a member that can already vote. If the list lacks this node's incarnation, this data directory is a
    /// replacement and must be bound by the leader.
    /// </summary>
    private void LearnFounders(Introduction introduction)
    {
        if (introduction.View.IsEmpty) return;

        // Ignore a message from the sender's previous data directory. This node has stored a list with the sender's newer incarnation, and
        // the others may bootstrap the cluster with that list.
        if (introduction.Incarnation < PreparedIncarnation(introduction.From)) return;
        if (introduction.View.Contains(new(Self, _options.Incarnation))) FoundCluster(introduction.View);
        else _isReplaced = true;
    }

    /// <summary>
    /// Bootstraps the cluster on first start. No node votes until it has heard from every initial member and all have stored the same list
    /// of incarnations. Otherwise a member that lost its disk in the meantime could help bootstrap a second cluster. Incarnations only
    /// increase, so the members can never all accept two different lists.
    /// </summary>
    private void Prepare()
    {
        if (_introductions.Count < _options.Members.Length - 1) return;
        ImmutableArray<Voter> view =
        [
            .. _options.Members.Select(id => new Voter(
                id, id == Self ? _options.Incarnation : Math.Max(_introductions[id].Incarnation, PreparedIncarnation(id)))),
        ];
        ChangeState(_state with { Founding = view });
        if (_introductions.Values.All(other => other.Phase == FoundingPhase.Prepared && other.View.SequenceEqual(view))) FoundCluster(view);
    }

    /// <summary>Returns the member's incarnation in the stored list of initial members, or zero.</summary>
    private ulong PreparedIncarnation(MemberId id) => FoundingView.FirstOrDefault(member => member.Id == id).Incarnation;

    /// <summary>Completes the bootstrap with these initial members, so that this member can vote.</summary>
    private void FoundCluster(ImmutableArray<Voter> view)
    {
        ChangeState(_state with { Founding = view, Proven = true });
        _memberships.SetFoundingMembership(new(view));
        _introductions.Clear();
        ResetElectionDeadline();
    }

    /// <summary>
    /// Appends an entry that binds a member to a new incarnation and records the name and addresses that the member reported. The member
    /// does not count toward the quorum that commits this entry. Like any membership change, it needs a leader that has committed an entry
    /// in its term, with no transfer or other change in progress.
    /// </summary>
    private void Bind(MemberId id, ulong incarnation, MemberContact? reportedContact)
    {
        if (!AcceptsProposals || !IsSettled || !HasCommittedInTerm) return;
        if (Membership.Find(id) is not { } member || incarnation <= member.Incarnation) return;
        AppendConfiguration(Membership.Bind(id, incarnation).Select(
            each => each.Id == id ? each with { Contact = MergeContact(each, reportedContact) } : each));
    }

    /// <summary>
    /// Merges the stored contact with the reported contact. The reported name and client address take precedence, but the peer
    /// address stays as configured.
    /// </summary>
    private static MemberContact MergeContact(ClusterMember member, MemberContact? reportedContact) =>
        reportedContact is { IsWithinBounds: true }
            ? new MemberContact(reportedContact.Name, member.Contact.PeerAddress, reportedContact.ClientAddress)
                .Or(member.Contact).Or(reportedContact)
            : member.Contact;

    /// <summary>Lets this member vote once the entry that binds its incarnation is committed and locally durable.</summary>
    /// <remarks>
    /// <para>The member may have voted in this term before it lost its data directory. To avoid voting again, it waits until it knows the
    /// leader, and records that leader as its vote.</para>
    /// <para>It also overwrites its list of initial members with the list from the log. A list left over from an unfinished bootstrap would
    /// otherwise reach other wiped members, which would find themselves on it and start voting.</para>
    /// </remarks>
    private void AllowVoteByBinding()
    {
        if (CanVote || Leader.IsNone) return;
        var bound = Math.Min(CommitIndex, _log.DurableIndex);
        if (_memberships.CommittedIndexAt(bound) == 0) return;
        if (_memberships.CommittedAt(bound).GetIncarnation(Self) != _options.Incarnation) return;
        ChangeState(_state with { Proven = true, Vote = Vote.IsNone ? Leader : Vote, Founding = _memberships.Founders });
        ResetElectionDeadline();
    }
}
