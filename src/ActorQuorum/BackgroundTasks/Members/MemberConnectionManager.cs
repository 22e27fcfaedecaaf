using ActorQuorum.Configuration;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Remoting;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.Replicas;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.BackgroundTasks.Members;

/// <summary>
/// The background task that opens and closes this node's peer connections as members are added to or removed from the Raft configuration.
/// </summary>
internal sealed class MemberConnectionManager(
    BackgroundTaskContext context, NodeOptions options, IPeers peers, NodeMetrics metrics, ILogger logger) : IBackgroundTask
{
    /// <summary>How long the connection to a removed member stays open, so that it receives the last messages.</summary>
    private static readonly TimeSpan s_disconnectDelay = TimeSpan.FromSeconds(1);

    private readonly MemberAddressLogger _addresses =
        new(logger, options, context.Self, context.Replica);
    private readonly SortedDictionary<MemberId, TimeSpan> _pendingDisconnects = [];
    private SortedSet<MemberId> _connected = [.. context.OtherMemberIds];

    public void Tick()
    {
        if (_pendingDisconnects.Count == 0) return;
        foreach (var (peer, due) in _pendingDisconnects.ToList())
        {
            // A removed leader stays connected for as long as it still leads.
            if (context.Now < due || peer == context.Core.Leader) continue;
            _pendingDisconnects.Remove(peer);
            peers.Disconnect(peer);
        }
    }

    public void Handle(object message)
    {
        if (message is ConfigurationInUse inUse) _addresses.Check(inUse);
        if (message is ConfigurationInUse { Latest.Members.IsEmpty: false } configuration) Connect(configuration);
        else if (message is PeerLost(var peer) && metrics.FindPeer(peer) is { } peerMetrics) peerMetrics.ConnectionsLost++;
    }

    /// <summary>
    /// Connects to all members of the latest configuration, committed or not, because a new member has to receive the log.
    /// Disconnects a removed member only after the removal is committed and the core has notified the member.
    /// </summary>
    private void Connect(ConfigurationInUse configuration)
    {
        var peersToKeep = new SortedSet<MemberId>();
        foreach (var member in configuration.Latest.Members.Concat(configuration.Departing))
        {
            if (member.Id == context.Self) continue;
            peersToKeep.Add(member.Id);
            var known = context.Replica.ToMemberInfo(member);
            if (known.PeerAddress.Length > 0) peers.Connect(member.Id, new PeerAddress(known.Name, known.PeerAddress));
            metrics.AddPeer(member.Id, known.Name);
            _pendingDisconnects.Remove(member.Id);
        }

        foreach (var peer in _connected)
            if (!peersToKeep.Contains(peer) && configuration.IsCommitted)
                _pendingDisconnects.TryAdd(peer, context.Now + s_disconnectDelay);
            else
                peersToKeep.Add(peer);
        _connected = peersToKeep;
    }
}
