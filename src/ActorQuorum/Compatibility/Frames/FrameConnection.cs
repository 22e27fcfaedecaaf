using System.Runtime.CompilerServices;
using Akka.Actor;
using Akka.Remote.Transport;
using Google.Protobuf;

namespace ActorQuorum.Compatibility.Frames;

/// <summary>
/// One end of an Akka.Remote association that <see cref="FrameNetwork"/> emulates over an application's datagram-like
/// <c>IFrameTransport</c>.
/// </summary>
/// <remarks>
/// Delivery is at most once, because a duplicated request could be applied twice. Data frames have sequence numbers, and a frame that
/// arrives out of order is dropped. Each end also picks a random connection ID, so that frames of an earlier connection never match.
/// </remarks>
internal sealed class FrameConnection(FrameNetwork network, MemberId peer, Address local, Address remote) : AssociationHandle(local, remote)
{
    private readonly Lock _sendGate = new();
    private readonly Lock _receiveGate = new();
    private ulong _sent;
    private ulong _received;

    public MemberId Peer => peer;

    public ulong Id { get; } = (ulong)Random.Shared.NextInt64(1, long.MaxValue);

    /// <summary>Completes with the other end's connection ID when the handshake has succeeded.</summary>
    public TaskCompletionSource<ulong> Opened { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public ulong RemoteId => Opened.Task.IsCompletedSuccessfully ? Opened.Task.Result : 0;

    /// <summary>
    /// Sends a payload, and closes the connection if the transport rejects it. It never returns false, because Akka would then queue
    /// without a limit.
    /// </summary>
    public override bool Write(ByteString payload)
    {
        bool isSent;
        lock (_sendGate) isSent = network.Send(FrameKind.Data, peer, Id, RemoteId, ++_sent, payload.Span);
        if (!isSent) Close();
        return true;
    }

    public void Receive(ulong number, ReadOnlySpan<byte> payload)
    {
        lock (_receiveGate)
        {
            if (number <= _received || !ReadHandlerSource.Task.IsCompletedSuccessfully) return;
            _received = number;
            ReadHandlerSource.Task.Result.Notify(new InboundPayload(ByteString.CopyFrom(payload)));
        }
    }

    public bool Send(FrameKind kind, ReadOnlySpan<byte> payload = default) => network.Send(kind, peer, Id, RemoteId, number: 0, payload);

    /// <summary>Closes the connection, and notifies Akka.Remote and the other end.</summary>
    public void Close()
    {
        if (!network.Remove(this)) return;
        if (RemoteId != 0) Send(FrameKind.Close);
        _ = ReadHandlerSource.Task.ContinueWith(
            static reader => reader.Result.Notify(new Disassociated(DisassociateInfo.Unknown)),
            CancellationToken.None, TaskContinuationOptions.OnlyOnRanToCompletion, TaskScheduler.Default);
    }

    [Obsolete("Akka.Remote marks this method as obsolete, but still calls it.")]
    public override void Disassociate() => Close();

    // Use reference equality, because two connections can have the same addresses.
    public override bool Equals(object? obj) => ReferenceEquals(this, obj);

    public override int GetHashCode() => RuntimeHelpers.GetHashCode(this);
}
