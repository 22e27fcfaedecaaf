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
    public static readonly TimeSpan Timeout = TimeSpan.FromSeconds(2);

    public static bool IsRequest(ReadOnlySpan<byte> firstFrame) => firstFrame.SequenceEqual(LinkProgress.Heartbeat.Span);

    /// <summary>Returns null if no node replies in time, or if the certificates do not match.</summary>
    public static async Task<MembershipAnnouncement?> AskAsync(HostAndPort address, LoadedTls? tls)
    {
        using var timeout = new CancellationTokenSource(Timeout);
        try
        {
            var resolved = await address.ResolveAsync(timeout.Token).ConfigureAwait(false);
            var socket = await PeerSockets.DialAsync(address, resolved, attempt: 0, Timeout, timeout.Token).ConfigureAwait(false);
            await PollingThread.LeaveAsync();
            using var network = new HandshakeStream(socket);
            using var secured = tls is null ? null : new SslStream(network);
            if (secured is not null)
            {
                await secured.AuthenticateAsClientAsync(PeerTls.CreateClientOptions(tls!, address.Host, static _ => { }), timeout.Token)
                    .ConfigureAwait(false);
            }

            var stream = secured ?? (Stream)network;
            using var received = new FrameBuffer(stream);
            await stream.WriteAsync(FrameBuffer.AddPrefix(LinkProgress.Heartbeat.Span), timeout.Token).ConfigureAwait(false);
            while (!received.HasFirstFrame())
                if (!await received.FillAsync(timeout.Token).ConfigureAwait(false))
                    return null;
            return MembershipAnnouncement.Read(received.FirstFrame);
        }
        catch (Exception e) when (e is IOException or SocketException or AuthenticationException or OperationCanceledException)
        {
            return null;
        }
    }
}
