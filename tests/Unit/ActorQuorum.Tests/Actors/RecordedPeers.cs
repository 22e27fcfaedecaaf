using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Remoting;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.Remoting.Sockets;

namespace ActorQuorum.Tests.Actors;

/// <summary>Records messages to the other members.</summary>
internal sealed class RecordedPeers : IPeers
{
    private readonly List<(MemberId To, PeerMessage Message)> _sent = [];

    public bool IsUp { get; set; } = true;

    /// <summary>Whether sending fails even though the members are connected.</summary>
    public bool IsFull { get; set; }

    public bool IsReceivingSlowly { get; set; }

    public TimeSpan? ReceiptAge { get; set; }

    public int? Level { get; set; }

    public PeerQueue Queue { get; set; }

    public List<MemberId> Known { get; } = [];

    /// <summary>The messages since the last <see cref="Take"/>.</summary>
    public IEnumerable<PeerMessage> Sent => _sent.Select(sent => sent.Message);

    /// <summary>Returns the messages since the last call, with their receivers.</summary>
    public (MemberId To, PeerMessage Message)[] Take()
    {
        var sent = _sent.ToArray();
        _sent.Clear();
        return sent;
    }

    public bool Send(RaftMessage message) => Send(message.To, new Consensus(message));

    public bool Send(MemberId to, PeerMessage message)
    {
        var isAccepted = IsUp && !IsFull;
        if (isAccepted) _sent.Add((to, message));
        return isAccepted;
    }

    public void Connect(MemberId member, PeerAddress address) => Known.Add(member);

    public void Disconnect(MemberId member)
    {
    }

    public PeerConnection GetConnectionStatus(MemberId member) => new(member, IsUp);

    public int? GetSupportedLevel(MemberId member) => Level;

    public PeerQueue MeasureQueue(MemberId member) => Queue;

    public TimeSpan? GetReceiptAge(MemberId member) => ReceiptAge;
}
