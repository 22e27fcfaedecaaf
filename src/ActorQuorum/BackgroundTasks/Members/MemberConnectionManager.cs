using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Remoting;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.Replicas;

namespace ActorQuorum.BackgroundTasks.Members;

/// <summary>
/// The background task that opens and closes this node's peer connections as members are added to or removed from the Raft configuration.
/// </summary>
internal sealed class MemberConnectionManager(BackgroundTaskContext context) : IBackgroundTask
{
    /// <summary>How long the connection to a removed member stays open, so that it receives the last messages.</summary>
    private static readonly TimeSpan s_disconnectDelay = TimeSpan.FromSeconds(1);

    private readonly Replica _replica = context.Replica;
    private readonly MemberAddressLogger _addresses =
        new(context.Replica.Logger, context.Replica.Options, context.Replica.Self, context.Replica.View);
    private readonly SortedDictionary<MemberId, TimeSpan> _pendingDisconnects = [];
    private SortedSet<MemberId> _connected = [.. context.MemberIds.Where(id => id != context.Replica.Self)];

    public void Tick()
    {
        if (_pendingDisconnects.Count == 0) return;
        foreach (var (peer, due) in _pendingDisconnects.ToList())
        {
            // A removed leader stays connected for as long as it still leads.
            if (context.Now < due || peer == context.Core.Leader) continue;
            _pendingDisconnects.Remove(peer);
            _replica.Peers.Disconnect(peer);
        }
    }

    public void Handle(object message)
    {
        if (message is ConfigurationInUse inUse) _addresses.Check(inUse);
        if (message is ConfigurationInUse { Latest.Members.IsEmpty: false } configuration) Connect(configuration);
        else if (message is PeerLost(var peer) && _replica.Metrics.FindPeer(peer) is { } metrics) metrics.ConnectionsLost++;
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
            if (member.Id == _replica.Self) continue;
            peersToKeep.Add(member.Id);
            var known = _replica.View.ToMemberInfo(member);
            if (known.PeerAddress.Length > 0) _replica.Peers.Connect(member.Id, new PeerAddress(known.Name, known.PeerAddress));
            _replica.Metrics.AddPeer(member.Id, known.Name);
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
