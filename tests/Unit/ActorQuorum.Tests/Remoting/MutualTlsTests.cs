using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using ActorQuorum.Platform.Certificates;
using ActorQuorum.Tests.ActorSystems;
using Akka.Actor;
using static ActorQuorum.Tests.ActorSystems.NodeSystems;

namespace ActorQuorum.Tests.Remoting;

public sealed class MutualTlsTests : IDisposable
{
    private readonly Certificates _certificates = new();

    public void Dispose() => _certificates.Dispose();

    [Fact]
    public async Task Members_with_certificates_from_the_same_CA_exchange_messages()
    {
        await using var systems = new NodeSystems();
        using var authority = Certificates.Authority("ours");
        var (one, two) = (systems.Create(_certificates.Settings(authority)), systems.Create(_certificates.Settings(authority)));
        Start(two, "echo", (message, sender) => sender.Tell(message));
        (await ResolveRemote(one, two, "echo").Ask<string>("hello").InTime()).ShouldBe("hello");
    }

    [Fact]
    public async Task Members_with_certificates_from_intermediate_CAs_exchange_messages()
    {
        await using var systems = new NodeSystems();
        using var root = Certificates.Authority("root");
        using var first = Certificates.Authority("first", root);
        using var second = Certificates.Authority("second", root);
        var one = systems.Create(_certificates.Settings(root, signer: first));
        var two = systems.Create(_certificates.Settings(root, signer: second));
        Start(two, "echo", (message, sender) => sender.Tell(message));
        (await ResolveRemote(one, two, "echo").Ask<string>("hello").InTime()).ShouldBe("hello");
    }

    [Fact]
    public async Task A_certificate_from_another_CA_is_refused_and_both_members_continue()
    {
        await using var systems = new NodeSystems();
        using var ours = Certificates.Authority("ours");
        using var theirs = Certificates.Authority("theirs");
        var (one, two) = (systems.Create(_certificates.Settings(ours)), systems.Create(_certificates.Settings(ours)));
        await ShouldRejectPeerAsync(systems, systems.Create(_certificates.Settings(theirs)), two);
        (await ResolveRemote(one, two, "echo").Ask<string>("hello").InTime()).ShouldBe("hello");
    }

    [Fact]
    public async Task A_user_certificate_is_refused()
    {
        await using var systems = new NodeSystems();
        var (from, until) = (DateTimeOffset.UtcNow.AddDays(-1), DateTimeOffset.UtcNow.AddDays(1));
        using var authority = DevelopmentCertificateAuthority.Create("ours", from, until);
        using var user = authority.IssueForUser("alice", from, until);
        var member = systems.Create(_certificates.Settings(authority.Certificate));
        await ShouldRejectPeerAsync(systems, systems.Create(_certificates.Settings(authority.Certificate, user)), member);
    }

    [Fact]
    public async Task A_certificate_for_another_host_is_refused()
    {
        await using var systems = new NodeSystems();
        using var authority = Certificates.Authority("ours");
        var caller = systems.Create(_certificates.Settings(authority));
        await ShouldRejectPeerAsync(systems, caller, systems.Create(_certificates.Settings(authority, "127.0.0.9")));
    }

    [Fact]
    public async Task An_expired_certificate_is_refused_with_its_dates()
    {
        await using var systems = new NodeSystems();
        var (from, until) = (DateTimeOffset.UtcNow.AddDays(-2), DateTimeOffset.UtcNow.AddDays(1));
        using var authority = DevelopmentCertificateAuthority.Create("ours", from, until);
        using var valid = authority.IssueForNode("n1", ["127.0.0.1"], from, until);
        using var expired = authority.IssueForNode("n2", ["127.0.0.1"], from, from.AddDays(1));
        var member = systems.Create(_certificates.Settings(authority.Certificate, valid));
        await ShouldRejectPeerAsync(systems, systems.Create(_certificates.Settings(authority.Certificate, expired)), member);
        await Eventually.ShouldBeAsync(
            () => systems.Loggers.Has("its certificate has expired or is not valid yet"), "the reason is logged");
    }

    [Fact]
    public async Task Certificates_are_replaced_without_a_restart()
    {
        await using var systems = new NodeSystems();
        using var former = Certificates.Authority("former");
        using var next = Certificates.Authority("next");
        var settings = _certificates.Settings(former);
        var (one, two) = (systems.Create(settings), systems.Create(_certificates.Settings(next)));
        await ShouldRejectPeerAsync(systems, one, two);

        var (old, renewed) = (GetFiles(settings), GetFiles(_certificates.Settings(next)));
        for (var i = 0; i < old.Length; i++) File.Copy(renewed[i], old[i], overwrite: true);
        var isReceived = false;
        Start(two, "listener", (_, _) => isReceived = true);
        await Eventually.ShouldBeAsync(
            () =>
            {
                ResolveRemote(one, two, "listener").Tell("hello");
                return Volatile.Read(ref isReceived);
            },
            "the new certificate is used");

        static string[] GetFiles(string settings) => [.. settings.Split('"').Where(Path.IsPathRooted)];
    }

    /// <summary>Cluster and member ids are not secret, because every client receives them.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_peer_without_a_trusted_certificate_is_refused_even_if_it_knows_all_ids(bool hasCertificate)
    {
        await using var systems = new NodeSystems();
        using var ours = Certificates.Authority("ours");
        using var theirs = Certificates.Authority("theirs");
        var member = new TestMember(
            systems, 1, change: options => options with { AcceptsUnknownPeers = () => true }, akka: _certificates.Settings(ours));
        var unknownPeer = new TestMember(systems, 2, akka: hasCertificate ? _certificates.Settings(theirs) : "");
        unknownPeer.Peers.Connect(member.Id, member.Address);
        unknownPeer.Peers.Send(unknownPeer.Heartbeat(member)).ShouldBeTrue();
        await Eventually.ShouldBeAsync(
            () => systems.Loggers.Has("Closed a connection from 127.0.0.1") || systems.Loggers.Has("the TLS handshake failed"),
            "the unknown peer is refused");
        member.Messages.ShouldBeEmpty();
        member.Refused.ShouldBe(0);
        member.Peers.Send(member.Heartbeat(unknownPeer)).ShouldBeFalse();
    }

    [Fact]
    public async Task A_caller_without_a_certificate_is_refused()
    {
        await using var systems = new NodeSystems();
        using var authority = Certificates.Authority("ours");
        await ShouldRejectClientAsync(systems.Create(_certificates.Settings(authority)));
        await Eventually.ShouldBeAsync(() => systems.Loggers.Has("Closed a connection from 127.0.0.1"), "the refusal is logged");
    }

    [Fact]
    public async Task Expired_certificates_with_different_dates_are_logged_only_once()
    {
        await using var systems = new NodeSystems();
        var from = DateTimeOffset.UtcNow.AddDays(-9);
        using var authority = DevelopmentCertificateAuthority.Create("ours", from, from.AddDays(20));
        using var valid = authority.IssueForNode("n1", ["127.0.0.1"], from, from.AddDays(20));
        var member = systems.Create(_certificates.Settings(authority.Certificate, valid));
        for (var days = 1; days <= 4; days++)
        {
            using var expired = authority.IssueForNode("n2", ["127.0.0.1"], from, from.AddDays(days));
            await ShouldRejectClientAsync(member, expired);
        }

        await Eventually.ShouldBeAsync(() => systems.Loggers.Has("Closed a connection from 127.0.0.1"), "the refusal is logged");
        systems.Loggers.Lines.Count(line => line.Contains("Closed a connection from 127.0.0.1", StringComparison.Ordinal)).ShouldBe(1);
    }

    [Theory]
    [InlineData("certificate.path = \"\"", "akka.remote.socket.tls.certificate.path is missing")]
    [InlineData("certificate.path = \"no.pfx\"", "akka.remote.socket.tls.certificate.path cannot be read from \"no.pfx\"")]
    [InlineData("authority.path = \"no.crt\"", "akka.remote.socket.tls.authority.path cannot be read from \"no.crt\"")]
    [InlineData("certificate.password = \"wrong\"", "akka.remote.socket.tls.certificate.path cannot be read")]
    [InlineData("enabled = off", "set akka.remote.socket.tls.enabled = on")]
    public async Task An_invalid_setting_is_reported(string setting, string problem)
    {
        await using var systems = new NodeSystems();
        using var authority = Certificates.Authority("ours");
        var settings = $"{_certificates.Settings(authority)}akka.remote.socket.tls.{setting}";
        Should.Throw<ActorQuorum.Configuration.ConfigurationException>(() => systems.Create(settings)).Message.ShouldContain(problem);
    }

    /// <summary>Connects without Akka, and waits until the member closes the connection.</summary>
    private static async Task ShouldRejectClientAsync(ActorSystem member, X509Certificate2? certificate = null)
    {
        using var client = new TcpClient();
        await client.ConnectAsync(GetEndPoint(member));
#pragma warning disable CA5359 // This test checks only the client certificate.
        await using var stream = new SslStream(client.GetStream(), false, (_, _, _, _) => true);
#pragma warning restore CA5359
        var options = new SslClientAuthenticationOptions
        {
            TargetHost = "127.0.0.1",
            ClientCertificateContext = certificate?.ToContext(),
        };
        var error = await Record.ExceptionAsync(async () =>
        {
            await stream.AuthenticateAsClientAsync(options).InTime();

            // With TLS 1.3 the client learns from its first read that it was refused.
            if (await stream.ReadAsync(new byte[1]).AsTask().InTime() == 0) throw new AuthenticationException("closed");
        });
        (error is AuthenticationException or IOException).ShouldBeTrue($"expected a refusal, but got: {error}");
    }

    private static async Task ShouldRejectPeerAsync(NodeSystems systems, ActorSystem caller, ActorSystem receiver)
    {
        var isReceived = false;
        Start(receiver, "echo", (message, sender) =>
        {
            isReceived |= message is "from a stranger";
            sender.Tell(message);
        });
        ResolveRemote(caller, receiver, "echo").Tell("from a stranger");
        var port = ((IPEndPoint)GetEndPoint(receiver)).Port;
        await Eventually.ShouldBeAsync(() => systems.Loggers.Has($"Cannot connect to 127.0.0.1:{port}: the TLS handshake failed")
            || systems.Loggers.Has("Closed a connection from 127.0.0.1"), string.Join('\n', systems.Loggers.Lines));
        isReceived.ShouldBeFalse();
    }
}
