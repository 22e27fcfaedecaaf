using System.Collections.Immutable;
using ActorQuorum.Core.Voting.Members;

namespace ActorQuorum.Core.Voting;

// Peer discovery by gossip in the broadcast election. Each heartbeat (beat) carries a hash of the sender's live peers. A node sends its
// list of peers (its "contacts") to new peers and, with exponential backoff, to peers whose hash differs, so a node that reaches one peer
// finds all the others. This file also bounds the peer list. It never evicts the master that this node follows (_epochOwner), or members of
// the roster, which count toward the majority.
internal sealed partial class VotingCore
{
    private static readonly TimeSpan s_minContactsPause = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan s_maxContactsPause = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan s_forgetAfter = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan s_minRelease = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan s_evictAfter = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan s_rejectionInterval = TimeSpan.FromSeconds(1);

    /// <summary>
    /// The sum of the live peers' IDs. Adding this node's own ID gives a value that is equal on all nodes that see the same set.
    /// </summary>
    private ulong _contactsHash;
    private TimeSpan _fullReportedAt = Peer.Never;

    /// <summary>How long to keep the connection to a node that said goodbye, because it may repeat its goodbye.</summary>
    private TimeSpan ReleaseAfter => TimeSpan.Max(_options.LostAfter, s_minRelease);

    private bool IsFull => _peers.Count + 1 >= _options.MaxMembers;

    private void AddContact(VotingMember member, bool isGossip)
    {
        if (member.Id == Self.Id || member.Id.IsNone || _leaving is not null) return;
        if (_departed.ContainsKey(member.Id) || _peers.ContainsKey(member.Id)) return;
        if (member.Name.Length is 0 or > VotingOptions.MaxNameLength) return;
        if (IsFull && !DropSilentContact())
        {
            if (!isGossip) ReportFull(member);
            return;
        }

        SendBeat(AddPeer(member));
        _isDirty = true;
    }

    /// <summary>Reports, at a limited rate, that a node cannot be added because the member limit is reached.</summary>
    private void ReportFull(VotingMember member)
    {
        if (_now - _fullReportedAt < s_rejectionInterval) return;
        _fullReportedAt = _now;
        Report(new MemberRefused(member, RejectionReason.Full, null));
    }

    /// <summary>
    /// Evicts the oldest contact that has never responded, to free a slot in the peer list. Such contacts may come from forged datagrams.
    /// </summary>
    private bool DropSilentContact()
    {
        var oldest = _peers.Values
            .Where(peer => !peer.WasLive && _now - peer.DiscoveredAt >= s_evictAfter
                && !_roster.Contains(peer.Id) && peer.Id != _epochOwner)
            .MinBy(peer => peer.DiscoveredAt);
        if (oldest is not null) Forget(oldest.Id);
        return oldest is not null;
    }

    /// <summary>Adds a roster member to the known peers. If the peer list is full, evicts a peer that is not in the roster.</summary>
    private Peer AddMember(VotingMember member, Roster roster)
    {
        if (IsFull)
        {
            var victim = _peers.Values.Where(peer => peer.Id != _epochOwner && !roster.Contains(peer.Id))
                .OrderBy(peer => peer.IsLive).ThenBy(peer => peer.WasLive).ThenBy(peer => peer.DiscoveredAt).FirstOrDefault();
            if (victim is not null) Forget(victim.Id);
        }

        return AddPeer(member);
    }

    private Peer AddPeer(VotingMember member)
    {
        var peer = new Peer(member, _now);
        foreach (var other in _peers.Values)
            if (other.Member.Name == member.Name) other.HasDuplicateName = peer.HasDuplicateName = true;
        _peers.Add(member.Id, peer);
        _effects.Disconnect.Remove(member.Id);
        _effects.Connect.Add(member);
        return peer;
    }

    private void OnConnectionBroken(MemberId id)
    {
        // Resend the roster and contacts, because they may not have arrived. A broken connection alone does not make the peer lost.
        if (!_peers.TryGetValue(id, out var peer)) return;
        peer.RosterSentAt = peer.ContactsSentAt = Peer.Never;
        _isDirty = true;
    }

    private void CompareContacts(Peer peer, Beat beat)
    {
        if (beat.ContactsHash == _contactsHash + Self.Id.Value) peer.ContactsPause = s_minContactsPause;
        else if (peer.IsLive && _now - peer.ContactsSentAt >= peer.ContactsPause) SendContacts(peer);
    }

    private void SendContacts(Peer peer)
    {
        peer.ContactsSentAt = _now;
        peer.ContactsPause = TimeSpan.Clamp(peer.ContactsPause * 2, s_minContactsPause, s_maxContactsPause);
        ImmutableArray<VotingMember> contacts =
            [.. _peers.Values.Where(other => other.IsLive && other != peer).Select(other => other.Member)];
        if (contacts.Length > 0) _effects.Messages.Add(new ContactList(Self.Id, peer.Id, contacts));
    }

    /// <summary>
    /// Forgets peers that have said goodbye or have been silent for a long time. A silent peer is kept if it counts toward the majority,
    /// because forgetting it would shrink the majority. It is also kept if it is in the roster, because its last beat shows whether it has
    /// joined another group of nodes.
    /// </summary>
    private void ForgetSilentPeers()
    {
        List<MemberId>? forgotten = null;
        foreach (var (id, peer) in _peers)
        {
            var isGone = _departed.TryGetValue(id, out var departure) && _now - departure.At >= ReleaseAfter;
            var isIdle = !peer.IsLive && _now - peer.DiscoveredAt >= s_forgetAfter && _now - peer.HeardAt >= s_forgetAfter
                && !IsCounted(peer) && !_roster.Contains(id);
            if (isGone || isIdle) (forgotten ??= []).Add(id);
        }

        foreach (var id in forgotten ?? []) Forget(id);
    }

    private void Forget(MemberId id)
    {
        if (_peers[id].IsLive) _contactsHash -= id.Value;
        _peers.Remove(id);
        _effects.Disconnect.Add(id);
    }
}
