using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using ActorQuorum.Platform;
using ActorQuorum.Platform.Certificates;
using ActorQuorum.Platform.Threads;

namespace ActorQuorum.Remoting.Sockets;

/// <summary>
/// Asks the node at a peer address which cluster it belongs to, without being a member of that cluster. The probe opens a connection with a
/// heartbeat in place of Akka's handshake, and the node replies with its <see cref="MembershipAnnouncement"/>.
/// </summary>
/// <remarks>It uses the peer port, because an embedded node may have no client port, and a client port may reject other machines.</remarks>
internal static class PeerProbe
{
    public static readonly TimeSpan ConnectTimeout = TimeSpan.FromSeconds(2);

    /// <summary>Long, because a node that accepts the connection is running, and may only be overloaded.</summary>
    private static readonly TimeSpan s_replyTimeout = TimeSpan.FromSeconds(10);

    /// <summary>The result for a node that has shown a member's certificate or sent a frame, but no announcement.</summary>
    public static MembershipAnnouncement Unidentified { get; } = new(ClusterId: 0, Term: 0, Index: 0, []);

    public static bool IsRequest(ReadOnlySpan<byte> firstFrame) => firstFrame.SequenceEqual(LinkProgress.Heartbeat.Span);

    /// <summary>Returns null if nothing shows that a node runs at the address.</summary>
    public static async Task<MembershipAnnouncement?> AskAsync(HostAndPort address, LoadedTls? tls)
    {
        using var timeout = new CancellationTokenSource(ConnectTimeout);
        MembershipAnnouncement? withoutReply = null;
        try
        {
            var resolved = await address.ResolveAsync(timeout.Token).ConfigureAwait(false);
            var socket = await PeerSockets.DialAsync(address, resolved, attempt: 0, s_replyTimeout, timeout.Token).ConfigureAwait(false);
            timeout.CancelAfter(s_replyTimeout);
            await PollingThread.LeaveAsync();
            using var network = new HandshakeStream(socket);
            using var secured = tls is null ? null : new SslStream(network);
            if (secured is not null)
            {
                var options = PeerTls.CreateClientOptions(
                    tls!, address.Host, verdict => withoutReply = verdict.Rejection is null ? Unidentified : null);
                await secured.AuthenticateAsClientAsync(options, timeout.Token).ConfigureAwait(false);
            }

            var stream = secured ?? (Stream)network;
            using var received = new FrameBuffer(stream);
            await stream.WriteAsync(FrameBuffer.AddPrefix(LinkProgress.Heartbeat.Span), timeout.Token).ConfigureAwait(false);
            while (!received.HasFirstFrame())
                if (!await received.FillAsync(timeout.Token).ConfigureAwait(false))
                    return withoutReply;
            return MembershipAnnouncement.Read(received.FirstFrame) ?? Unidentified;
        }
        catch (Exception e) when (e is IOException or SocketException or AuthenticationException or OperationCanceledException)
        {
            return withoutReply;
        }
    }
}
