using ActorQuorum.Core.Voting.Members;

namespace ActorQuorum.Core.Voting;

// The heartbeats ("beats") of the broadcast election. Each node sends its vote and epoch to every peer once per heartbeat interval and
// after any change. A follower replies to its master's beat immediately, instead of sending its next regular beat, so that the master
// renews its lease within one round trip. A formation is a group of nodes with one master, and its roster is its member list. An epoch is
// one master's tenure in a formation, and the epoch's "owner" is the node that claimed it. Beats keep announcing the previous epoch
// (AnnouncedClaim) until a newly accepted one (_epoch) is durable.
internal sealed partial class VotingCore
{
    /// <summary>
    /// A peer that is silent for this many heartbeat intervals is sent beats only every <see cref="SilentPeerIntervalHeartbeats"/>
    /// intervals.
    /// </summary>
    private const int SilenceThresholdHeartbeats = 25;

    private const int SilentPeerIntervalHeartbeats = 5;
    private TimeSpan _nextBeat = Peer.Never;
    private TimeSpan _lastBeats = Peer.Never;
    private AnnouncedState _announced;
    private bool _isUrgent;
    private long _sequence;

    /// <summary>
    /// The minimum interval between beats, which coalesces rapid changes. Becoming master or resigning is announced without this delay.
    /// </summary>
    private TimeSpan MinPause => _options.Heartbeat / 4;

    private AnnouncedState CurrentAnnouncement => new(AnnouncedClaim, AnnouncedStamp, _vote, AnnouncedJoining, _participation);

    /// <summary>
    /// The roster version to announce. It is empty while this node has switched formations but still announces its old epoch, because the
    /// roster already belongs to the new formation.
    /// </summary>
    private RosterStamp AnnouncedStamp => AnnouncedClaim.Epoch.Formation == _epoch.Formation ? _roster.Stamp : default;

    /// <summary>
    /// The formation that this node asks to join. Once admitted, the node keeps naming that formation here until its new epoch is durable
    /// and can be announced instead.
    /// </summary>
    private FormationId AnnouncedJoining => AnnouncedClaim.Epoch.Formation == _epoch.Formation ? _joining : _epoch.Formation;

    /// <summary>
    /// Records a peer's beat. Each beat echoes the send time of the last message from this node, which serves as an acknowledgement. If the
    /// sender follows this node as master, that time also renews the lease.
    /// </summary>
    private void OnBeat(Peer peer, Beat beat)
    {
        if (!IsPlausible(beat.Counter) || !IsPlausible(beat.Epoch.Counter) || !TryRecordMessage(peer, beat.Sequence, beat.SentAt)) return;
        var isAcknowledgement = beat.EchoedAt > TimeSpan.Zero && beat.EchoedAt <= _now;
        if (isAcknowledgement && beat.EchoedAt > peer.AcknowledgedAt) peer.AcknowledgedAt = beat.EchoedAt;
        if (isAcknowledgement && beat.EchoedAt > peer.FollowedAt && IsFollower(beat)) peer.FollowedAt = beat.EchoedAt;
        _seenCounter = Math.Max(_seenCounter, Math.Max(beat.Counter, beat.Epoch.Counter));
        if (!peer.IsLive || !beat.HasSameContentAs(peer.Last)) _isDirty = true;
        if (SwitchesFormation(peer, beat)) Report(new MemberLeft(peer.Member, beat.Epoch.Formation));
        peer.Last = beat;
        if (peer.Id == _epochOwner) OnMasterMessage(beat.Epoch, beat.ClaimState);
        if (peer.Id == _epochOwner && beat.ClaimState is ClaimState.Claiming or ClaimState.Acting) SendBeat(peer);
        CompareContacts(peer, beat);
    }

    private bool SwitchesFormation(Peer peer, Beat beat) =>
        HasFormation && peer.Formation == _epoch.Formation && !beat.Epoch.IsNone && beat.Epoch.Formation != _epoch.Formation;

    /// <summary>Returns false if the message is a duplicate or arrived out of order.</summary>
    private bool TryRecordMessage(Peer peer, long sequence, TimeSpan sentAt)
    {
        if (sequence <= peer.LastSequence) return false;
        peer.LastSequence = sequence;
        peer.HeardAt = _now;
        peer.EchoStamp = sentAt;
        return true;
    }

    /// <summary>Sends beats if the announced state has changed or a heartbeat is due. Called once per batch of inputs.</summary>
    private void SendBeats()
    {
        if (IsLeaving) return;
        var hasChanged = CurrentAnnouncement != _announced;
        if (hasChanged && (_isUrgent || _now - _lastBeats >= MinPause)) SendBeats(TimeSpan.Zero);
        if (_now < _nextBeat) return;
        _nextBeat = _nextBeat + _options.Heartbeat > _now ? _nextBeat + _options.Heartbeat : _now + _options.Heartbeat;

        // Skip the peers that have had a beat recently. The margin of a quarter interval allows for timer jitter.
        SendBeats(_options.Heartbeat * 0.75);
    }

    /// <summary>
    /// Sends a beat to each peer that has not had one for <paramref name="minPause"/>. Zero announces a change to all peers that are not
    /// silent.
    /// </summary>
    private void SendBeats(TimeSpan minPause)
    {
        (_announced, _lastBeats, _isUrgent) = (CurrentAnnouncement, _now, false);
        foreach (var peer in _peers.Values)
        {
            var isSilent = !peer.IsLive && _now - peer.ExpectedAt > SilenceThresholdHeartbeats * _options.Heartbeat
                && _now - peer.HeardAt > SilenceThresholdHeartbeats * _options.Heartbeat;

            // The master gets a reply to each of its beats, so it needs a regular beat only if those beats stop.
            var getsImmediateReplies = peer.Id == _epochOwner && minPause > TimeSpan.Zero;
            var pause = isSilent ? SilentPeerIntervalHeartbeats * _options.Heartbeat : getsImmediateReplies
                ? _options.Heartbeat * 1.5
                : minPause;
            if (_now - peer.SentAt >= pause && !_departed.ContainsKey(peer.Id)) SendBeat(peer);
        }
    }

    private void SendBeat(Peer peer)
    {
        var claim = AnnouncedClaim;
        peer.SentAt = _now;
        _effects.Messages.Add(new Beat(
            Self.Id, peer.Id, ++_sequence, StampedNow, peer.EchoStamp, claim.Epoch, claim.Master, claim.ClaimState, AnnouncedStamp, _vote,
            _options.Metric, _counter, AnnouncedJoining, _openSince, _participation, _contactsHash + Self.Id.Value)
        {
            LostAfter = _options.LostAfter,
        });
    }

    /// <summary>The current time, but never zero, because zero means "none" in a message.</summary>
    private TimeSpan StampedNow => _now > TimeSpan.Zero ? _now : new(1);

    /// <summary>A change to any of these values triggers an early beat to all peers.</summary>
    private readonly record struct AnnouncedState(
        EpochClaim AnnouncedClaim, RosterStamp Stamp, MemberId Vote, FormationId Joining, Participation Participation);
}
