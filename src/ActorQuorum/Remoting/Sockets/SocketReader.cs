using ActorQuorum.Platform.Threads;
using Akka.Remote.Transport;
using Google.Protobuf;

namespace ActorQuorum.Remoting.Sockets;

/// <summary>
/// The read loop of one peer connection. It splits the stream into frames, and delivers each directly to its actor through the fast path
/// (<c>PeerLanes</c>) or else to Akka.Remote. It pauses while the actors' mailboxes are full (<see cref="InboundLoad"/>), and sends
/// progress receipts and membership announcements to the peer.
/// </summary>
internal sealed class SocketReader(
    SocketAssociation connection, SocketTransport transport, FrameBuffer received, IHandleEventListener listener)
{
    // Allowance for Akka's header, which Akka adds after checking a message against the frame limit.
    private const int HeaderBytes = 64;

    // A read can continue on the thread that polls all sockets, so a busy connection must yield that thread after this many reads.
    private const int MaxReadsWithoutWait = 2;

    private static readonly InboundPayload s_heartbeat = new(ByteString.CopyFrom(LinkProgress.Heartbeat.Span));

    private readonly PeerAdmission _admission = PeerAdmission.Get(transport.System);
    private long _lastSyntheticHeartbeatAt;
    private bool _hasDelivered;
    private MembershipAnnouncement? _sentAnnouncement;

    /// <summary>Returns when the peer has closed the connection.</summary>
    public Task RunAsync() => PollingThread.IsInUse
        ? ReadOnPollingThreadAsync()
        : Task.Factory.StartNew(ReadOnOwnThread, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);

    private async Task ReadOnPollingThreadAsync()
    {
        for (var readsWithoutWait = 0; ;)
        {
            Deliver();
            await transport.Load.WaitForCapacityAsync().ConfigureAwait(false);
            var read = received.FillAsync();
            readsWithoutWait = read.IsCompleted ? readsWithoutWait + 1 : 0;
            if (!await read.ConfigureAwait(false)) break;
            if (readsWithoutWait > MaxReadsWithoutWait) await PollingThread.LeaveAsync();
        }
    }

    /// <summary>
    /// Reads on a dedicated thread, because asynchronous reads would need the thread pool, which the embedding application may block.
    /// </summary>
    private void ReadOnOwnThread()
    {
        do
        {
            Deliver();
            if (transport.Load.WaitForCapacityAsync() is { IsCompleted: false } capacityAvailable)
                Task.WaitAny(capacityAvailable, connection.Closed);
        }
        while (received.Fill());
    }

    private void Deliver()
    {
        var frames = received.TakeComplete(transport.Options.MaxFrameBytes + HeaderBytes);

        // Lend this thread to the actors' event loop. The actors that these frames wake then run here, in EndLending, which saves a thread
        // switch.
        EventLoop.Lend();
        try
        {
            FeedFailureDetector();
            var isReceiptDue = connection.Progress.RecordRead(hasCompletedFrame: !frames.IsEmpty, received.IsInsideFrame);
            if (isReceiptDue) connection.TrySendHeartbeat(LinkProgress.Receipt.Span);
            if (connection.IsInbound) SendAnnouncement();
            while (frames.Length > 0)
            {
                var frame = FrameBuffer.Split(ref frames);
                if (frame.Span.SequenceEqual(LinkProgress.Receipt.Span)) connection.Progress.RecordReceipt();
                if (!connection.IsInbound && MembershipAnnouncement.Read(frame) is { } announcement)
                    PeerSocketRegistry.Get(transport.System).RecordAnnouncement(connection.RemoteAddress, announcement);

                // The first frame is Akka's handshake, which must go to Akka.Remote.
                if (!_hasDelivered || !transport.Lanes.TryDeliver(frame))
                    listener.Notify(new InboundPayload(ByteString.CopyFrom(frame.Span)));
                _hasDelivered = true;
            }
        }
        finally
        {
            EventLoop.EndLending();
        }
    }

    private void SendAnnouncement()
    {
        if (_admission.GetAnnouncement() is { } announcement && announcement != _sentAnnouncement
            && connection.TrySendHeartbeat(announcement.ToFrame()))
            _sentAnnouncement = announcement;
    }

    /// <summary>
    /// Feeds a synthetic heartbeat to Akka's failure detector, which sees neither incomplete frames nor those on the fast path. It waits
    /// until Akka's handshake has been delivered.
    /// </summary>
    private void FeedFailureDetector()
    {
        var now = transport.Time.GetTimestamp();
        if (!_hasDelivered || transport.Time.GetElapsedTime(_lastSyntheticHeartbeatAt, now) < transport.SyntheticHeartbeatPeriod) return;
        _lastSyntheticHeartbeatAt = now;
        listener.Notify(s_heartbeat);
    }
}
