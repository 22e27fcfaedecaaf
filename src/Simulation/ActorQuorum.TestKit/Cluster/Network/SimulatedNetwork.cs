using ActorQuorum.Remoting.Encodings;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.Remoting.Sockets;
using ActorQuorum.TestKit.Cluster.Recording;
using ActorQuorum.TestKit.Invariants;
using ActorQuorum.TestKit.Processes;

namespace ActorQuorum.TestKit.Cluster.Network;

/// <summary>
/// The network between the nodes of a <see cref="SimulatedCluster"/>. It delivers messages with random latencies and in order on each link,
/// unless a fault partitions the network or loses, duplicates, delays or reorders messages.
/// </summary>
internal sealed partial class SimulatedNetwork(Simulation simulation, CoverageCounts coverage)
{
    private static readonly TimeSpan MaxReorderDelay = TimeSpan.FromSeconds(1);

    /// <summary>
    /// The maximum delay of a duplicated write. It is long enough for the write's deduplication session to expire in a simulated run.
    /// </summary>
    private static readonly TimeSpan MaxDuplicateDelay = TimeSpan.FromSeconds(10);
    private readonly SortedDictionary<MemberId, NetworkEndpoint> _endpoints = [];

    /// <summary>Whether messages are encoded and decoded as in production. Encoding is slow, so only some seeds use it.</summary>
    public bool EncodesMessages { get; set; }

    public Links<MemberId> Links { get; } = new(simulation);

    public int DuplicatedPerThousand { get; set; }

    /// <summary>The rate at which Raft messages are reordered, as when an old connection delivers them late.</summary>
    public int ReorderedPerThousand { get; set; }

    public MessageRules Rules { get; private set; } = new();

    public Events.Subscriptions Subscriptions { get; } = new(simulation);

    /// <summary>Returns whether a write, identified by its session and sequence number, is in the committed log.</summary>
    public Func<ReadOnlyMemory<byte>, bool> IsCommitted { get; init; } = static _ => false;

    /// <summary>A member whose links have limited bandwidth in each direction, or null.</summary>
    public (MemberId Member, long BytesPerSecond)? SlowMember { get; set; }

    /// <summary>Called for each delivered message with its link and the time at which it was sent.</summary>
    public Action<(MemberId From, MemberId To), TimeSpan>? Delivered { get; init; }

    public RunRecorder? Recorder { get; set; }

    public void Connect(NetworkEndpoint endpoint) => _endpoints[endpoint.Id] = endpoint;

    /// <summary>
    /// Returns the highest feature level (protocol version) that <paramref name="member"/> supports, as last reported to
    /// <paramref name="observer"/>, or null if it has reported none.
    /// </summary>
    public int? GetSupportedLevel(MemberId observer, MemberId member) =>
        _endpoints.TryGetValue(observer, out var endpoint) && endpoint.SupportedLevels.TryGetValue(member, out var level) ? level : null;

    /// <summary>Closes the connections between two nodes. Both are notified, and messages between them are lost.</summary>
    public void Disconnect(MemberId member, MemberId other)
    {
        // Nodes that reject each other's identity have no connection to close.
        if (_endpoints.TryGetValue(member, out var left) && _endpoints.TryGetValue(other, out var right) && !right.Admits(left)) return;
        NotifyPeerLost(member, other);
        if (!IsCut(member, other)) NotifyPeerLost(other, member);
    }

    /// <summary>Closes all connections of a node whose process has exited, and notifies its peers.</summary>
    public void Disconnect(MemberId member)
    {
        var stoppedEndpoint = _endpoints.GetValueOrDefault(member);
        _endpoints.Remove(member);
        foreach (var (other, endpoint) in _endpoints)
            if (!IsCut(member, other) && (stoppedEndpoint is null || endpoint.Admits(stoppedEndpoint)) && endpoint.IsPeer(member))
                NotifyPeerLost(other, member);
    }

    /// <summary>Drops all messages from one node to another. Neither node is notified.</summary>
    public void Cut(MemberId from, MemberId to)
    {
        Links.Cut(from, to);
        Recorder?.Cut(from, to);
    }

    /// <inheritdoc cref="Links{TNode}.Partition"/>
    public void Partition(IReadOnlyList<(MemberId From, MemberId To)> links)
    {
        Links.Partition(links);
        foreach (var (from, to) in links) Recorder?.Cut(from, to);
    }

    public bool IsCut(MemberId from, MemberId to) => Links.IsCut(from, to);

    /// <summary>Whether a connection from one node to another could be open.</summary>
    public bool AreLinked(MemberId from, MemberId to) => _endpoints.ContainsKey(to) && !IsCut(from, to) && !IsCut(to, from);

    public MembershipAnnouncement? GetNotice(MemberId member) => _endpoints[member].Announcement;

    /// <summary>Returns the announcement of the node with this name, or null if it is down or cut off from the caller.</summary>
    public MembershipAnnouncement? Probe(MemberId from, string name) =>
        _endpoints.Values.FirstOrDefault(node => node.Name == name && AreLinked(from, node.Id))?.Announcement;

    /// <summary>Restores all links, and stops dropping, duplicating, reordering and delaying messages.</summary>
    public void Heal()
    {
        Links.Heal();
        Recorder?.Healed();
        DuplicatedPerThousand = ReorderedPerThousand = 0;
        Rules = new();
    }

    /// <summary>Sends a message. Returns true if the network accepted the message, even if it is then lost.</summary>
    public bool Send(MemberId from, MemberId to, PeerMessage message)
    {
        if (!_endpoints.TryGetValue(to, out var target) || !_endpoints.TryGetValue(from, out var source)) return false;
        if (!target.Admits(source) || !target.IsPeer(from)) return false;
        if (EncodesMessages) message = RoundTrip(source.HeaderTo(to), message).Message;
        if (message is SnapshotOffer or SnapshotChunk) return SendSnapshot(source, target, message);
        if (TryLose(source, target, message)) return true;
        var delay = Rules.GetDelay(source.Name, target.Name, message);
        if (message is Forward or RequestBatch
            && (Rules.Duplicates(source.Name, target.Name, message) || Links.Chance(DuplicatedPerThousand)))
            foreach (var forward in message is RequestBatch batch ? batch.Forwards : [(Forward)message])
                DuplicateLater(from, to, forward);

        // Only Raft messages are reordered or duplicated here. A test's rule duplicates a message in order, whereas a random duplicate
        // arrives late.
        var isRaftMessage = message is Consensus;
        if (isRaftMessage && Links.Chance(ReorderedPerThousand)) DeliverLate(source, target, message);
        else DeliverInOrder(source, target, message, delay);
        if (isRaftMessage && Rules.Duplicates(source.Name, target.Name, message)) DeliverInOrder(source, target, message, delay);
        if (isRaftMessage && Links.Chance(DuplicatedPerThousand)) DeliverLate(source, target, message);
        return true;
    }

    /// <summary>Encodes and decodes a message, so that the result shares no memory with the sender.</summary>
    public static (MessageHeader Header, PeerMessage Message) RoundTrip(MessageHeader header, PeerMessage message)
    {
        var bytes = MessageEncoding.Encode(MessageEncoding.EncodeHeader(header), message);
        var decoded = MessageEncoding.DecodeHeader(bytes, out var body);
        return (decoded, MessageEncoding.Decode(MessageEncoding.GetManifest(message), decoded, body));
    }

    /// <summary>
    /// Decides whether a message is lost at the time of sending, and if so reports the loss to the recorder and the subscribers.
    /// </summary>
    private bool TryLose(NetworkEndpoint source, NetworkEndpoint target, PeerMessage message)
    {
        if (!IsCut(source.Id, target.Id) && !Rules.Drops(source.Name, target.Name, message) && !Links.Chance(Links.LostPerThousand))
            return false;
        Recorder?.Sent(source.Id, target.Id, message, delay: null);
        Subscriptions.OnMessage(source.Name, target.Name, message, isLost: true);
        return true;
    }

    /// <summary>
    /// Delivers a duplicate of a forwarded write after a delay, like an abandoned attempt on an old connection. Its request ID is zero,
    /// because nobody awaits the response.
    /// </summary>
    /// <remarks>
    /// The duplicate is dropped unless the original write is committed by then. The sender does not know about the duplicate, so it may
    /// have told its client that the write had no effect, and committing the duplicate would then look like a bug. A real node knows that
    /// it abandoned an attempt, and reports an unknown outcome instead.
    /// </remarks>
    private void DuplicateLater(MemberId from, MemberId to, Forward forward) =>
        simulation.After(MaxDuplicateDelay / simulation.Random.PickPowerOfTwo(10), () =>
        {
            if (_endpoints.TryGetValue(from, out var source) && _endpoints.TryGetValue(to, out var target)
                && target.Admits(source) && IsCommitted(forward.Payload))
                Deliver(source, target, forward with { RequestId = 0 }, Links.MinLatency);
        });

    private void DeliverInOrder(NetworkEndpoint source, NetworkEndpoint target, PeerMessage message, TimeSpan delay) =>
        Deliver(source, target, message, Links.RandomDelay(source.Id, target.Id, delay, GetTransmission(source, target.Id, message)));

    /// <summary>Returns the time to transmit a message. Only snapshot chunks and the links of <see cref="SlowMember"/> take any.</summary>
    private TimeSpan GetTransmission(NetworkEndpoint source, MemberId to, PeerMessage message)
    {
        var time = message is SnapshotChunk chunk ? TimeSpan.FromMilliseconds(chunk.Bytes.Length / BytesPerMillisecond) : TimeSpan.Zero;
        if (SlowMember is not { } slow || (slow.Member != source.Id && slow.Member != to)) return time;
        var header = MessageEncoding.EncodeHeader(source.HeaderTo(to));
        return time + TimeSpan.FromSeconds((double)MessageEncoding.Encode(header, message).Length / slow.BytesPerSecond);
    }

    private void DeliverLate(NetworkEndpoint source, NetworkEndpoint target, PeerMessage message) =>
        Deliver(source, target, message, simulation.Random.Between(Links.MinLatency, MaxReorderDelay));

    private void Deliver(NetworkEndpoint source, NetworkEndpoint target, PeerMessage message, TimeSpan delay)
    {
        var link = (source.Id, target.Id);
        var sent = Recorder?.Sent(source.Id, target.Id, message, delay);
        var header = source.HeaderTo(target.Id);
        var sentAt = simulation.Now;
        var isTransfer = message is SnapshotOffer or SnapshotChunk;
        var connection = _cutConnections.GetValueOrDefault(link);
        target.Process.After(delay, () =>
        {
            var isLost = (isTransfer && _cutConnections.GetValueOrDefault(link) != connection) || IsCut(source.Id, target.Id)
                || !target.IsPeer(source.Id) || !target.AcceptsRelease(header);
            Recorder?.Arrived(sent, isLost);
            Subscriptions.OnMessage(source.Name, target.Name, message, isLost);
            if (isLost) return;
            target.Process.Trace(TraceKind.Delivery, isTransfer ? source.Number : _endpoints.GetValueOrDefault(source.Id)?.Number ?? 0);
            if (!isTransfer) Delivered?.Invoke(link, sentAt);
            target.Deliver(source.Id, message);
        });
    }

    private void NotifyPeerLost(MemberId to, MemberId peer)
    {
        if (_endpoints.TryGetValue(to, out var endpoint)) endpoint.Process.After(Links.MinLatency, () => endpoint.NotifyPeerLost(peer));
    }
}
