using System.Text;
using ActorQuorum.Platform;
using ActorQuorum.Remoting;
using ActorQuorum.Remoting.Messages;

namespace ActorQuorum.Requests;

/// <summary>
/// Batches the requests that a follower forwards, and the leader's replies to them, during one mailbox batch of the NodeActor. Each member
/// then gets a single message, because sending a message costs more than adding a small request to it. Large replies are sent separately
/// and rate-limited, so that they cannot overflow the connection's queue.
/// </summary>
internal sealed class RequestOutbox(IPeers peers, MemoryBudget memory, long? maxResponseBytes = null)
{
    /// <summary>Roughly how many times a message is copied when it is sent, and again when it is received.</summary>
    public const int RemotingCopies = 4;

    // A request above SmallBytes is sent at once instead of being batched, so that its caller learns if it exceeds the transport's frame
    // size. A batch is always small enough for a frame.
    private const int SmallBytes = 16 << 10;
    private const int BatchBytes = 32 << 10;
    private const int OverheadBytes = 64;

    // Limits the large replies sent per tick. More could overflow the connection's queue, which would close the connection.
    private const int LargeRepliesBytes = 4 << 20;

    // How long a large reply may stay queued. By default this is 5 s, so the follower gets an error before its request times out.
    private const int MaxWaitTicks = 100;

    // Stop forwarding above this send queue size. A request that times out stays in the queue, so on a slow link the clients' retries would
    // pile up behind it.
    private const int MaxQueuedBytes = 8 << 20;

    private readonly Dictionary<MemberId, Batch> _batches = [];
    private readonly Queue<(MemberId To, ForwardReply Reply, int SizeBytes, long LastTick)> _queuedReplies = [];
    private List<Forward> _unsent = [];
    private MemberId _forwardedTo;
    private MemberId _congestedLeader;
    private int _largeBytesThisTick;
    private long _ticks;

    /// <summary>Sends a request to the leader. Returns false if it definitely was not sent.</summary>
    public bool Send(MemberId to, Forward forward)
    {
        _forwardedTo = to;
        if (to == _congestedLeader) return false;
        if (forward.Payload.Length > SmallBytes) return peers.Send(to, forward);
        if (!peers.GetConnectionStatus(to).IsConnected) return false;
        BatchFor(to, forward.Payload.Length).Forwards.Add(forward);
        return true;
    }

    /// <summary>Sends the next queued replies. Called once per heartbeat.</summary>
    public void Tick()
    {
        _largeBytesThisTick = 0;
        _ticks++;
        UpdateCongestion();
        while (_queuedReplies.TryPeek(out var next) && (_ticks > next.LastTick || CanSendLarge(next.SizeBytes)))
        {
            _queuedReplies.Dequeue();
            memory.Return(next.SizeBytes);
            if (_ticks > next.LastTick) SendError(next.To, next.Reply, next.SizeBytes, "waited too long behind other large responses");
            else SendLarge(next.To, next.Reply, next.SizeBytes);
        }
    }

    /// <summary>Sends the response to a forwarded request. A large one may wait for a later tick.</summary>
    public void Send(MemberId to, ForwardReply reply)
    {
        var size = (reply.Result?.Payload.Length ?? 0) + SizeOf(reply.Result?.Error) + SizeOf(reply.Detail);
        if (size <= SmallBytes)
        {
            BatchFor(to, size).Replies.Add(reply);
        }
        else if (size > maxResponseBytes)
        {
            SendError(to, reply, size, "is too large to be forwarded with the available memory");
        }
        else if (CanSendLarge(size))
        {
            SendLarge(to, reply, size);
        }
        else if (memory.TryReserve(size))
        {
            // Charging the queued reply to the budget applies backpressure: once the budget is full, the store stops building large
            // replies.
            _queuedReplies.Enqueue((to, reply, size, _ticks + MaxWaitTicks));
        }
        else
        {
            SendError(to, reply, size, "was dropped because limits.client-memory is exhausted");
        }
    }

    /// <summary>Drops the queued replies. Call this at shutdown, because the memory budget outlives the actor.</summary>
    public void DropWaiting()
    {
        while (_queuedReplies.TryDequeue(out var next)) memory.Return(next.SizeBytes);
    }

    /// <summary>Sends the collected batches, and returns the requests that definitely were not sent.</summary>
    public IReadOnlyList<Forward> Flush()
    {
        foreach (var (to, batch) in _batches) FlushBatch(to, batch);
        if (_unsent.Count == 0) return [];
        var unsent = _unsent;
        _unsent = [];
        return unsent;
    }

    /// <summary>
    /// Checks the send queue to the leader, which is the last target of a forward, or else the leader that is already congested.
    /// </summary>
    private void UpdateCongestion()
    {
        var leader = _forwardedTo.IsNone ? _congestedLeader : _forwardedTo;
        _forwardedTo = MemberId.None;
        _congestedLeader = !leader.IsNone && peers.MeasureQueue(leader).Bytes > MaxQueuedBytes ? leader : MemberId.None;
    }

    private bool CanSendLarge(int size) => _largeBytesThisTick == 0 || _largeBytesThisTick + size <= LargeRepliesBytes;

    private void SendLarge(MemberId to, ForwardReply reply, int size)
    {
        _largeBytesThisTick += size;
        memory.RecordArrays(size, RemotingCopies);
        if (!peers.Send(to, reply)) SendError(to, reply, size, "is too large for a message between nodes");
    }

    /// <summary>Sends an error in place of a large reply, so that the follower need not time out.</summary>
    private void SendError(MemberId to, ForwardReply reply, int size, string problem) => Send(to, new ForwardReply(
        reply.RequestId, null, QuorumError.OutcomeUnknown,
        $"the command was applied, but the leader's response of {size} bytes {problem}; read the data again, or ask for less data"));

    private static int SizeOf(string? text) => text is null ? 0 : Encoding.UTF8.GetByteCount(text);

    private Batch BatchFor(MemberId to, int size)
    {
        if (!_batches.TryGetValue(to, out var batch)) _batches[to] = batch = new();
        if (batch.SizeBytes + size > BatchBytes) FlushBatch(to, batch);
        batch.SizeBytes += size + OverheadBytes;
        return batch;
    }

    /// <summary>Sends a batch. Replies that cannot be sent are dropped, and the follower notices the lost connection.</summary>
    private void FlushBatch(MemberId to, Batch batch)
    {
        if (!Send(to, batch)) _unsent.AddRange(batch.Forwards);
        batch.Forwards.Clear();
        batch.Replies.Clear();
        batch.SizeBytes = 0;
    }

    private bool Send(MemberId to, Batch batch) => (batch.Forwards.Count, batch.Replies.Count) switch
    {
        (0, 0) => true,
        (1, 0) => peers.Send(to, batch.Forwards[0]),
        (0, 1) => peers.Send(to, batch.Replies[0]),
        _ => peers.Send(to, new RequestBatch([.. batch.Forwards], [.. batch.Replies])),
    };

    private sealed class Batch
    {
        public List<Forward> Forwards { get; } = [];

        public List<ForwardReply> Replies { get; } = [];

        public int SizeBytes { get; set; }
    }
}
