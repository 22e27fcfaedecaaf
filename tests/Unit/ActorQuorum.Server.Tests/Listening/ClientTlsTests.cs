using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using ActorQuorum.Commands;
using ActorQuorum.Configuration;
using ActorQuorum.Etcd;
using ActorQuorum.Platform.Certificates;
using ActorQuorum.Server.Tests.Http;
using ActorQuorum.StateMachine.Auth.Stored;
using Google.Protobuf;
using Kind = ActorQuorum.StateMachine.Auth.Stored.AuthChange.Types.Kind;

namespace ActorQuorum.Server.Tests.Listening;

public sealed class ClientTlsTests
{
    private static readonly PutRequest s_put = new() { Key = ByteString.CopyFromUtf8("k") };

    [Fact]
    public async Task Both_versions_of_HTTP_work_over_TLS()
    {
        await using var fixture = await TlsServerFixture.OpenAsync();
        using var grpc = fixture.Grpc();
        using var json = fixture.Json();
        for (var i = 0; i < 3; i++)
        {
            (await grpc.CallAsync(ServerFixture.Put, s_put)).Code.ShouldBe(0);
            (await json.PostAsync("/v3/kv/range", """{"key":"aw=="}""")).Status.ShouldBe(200);
        }

        fixture.Server.Connections.ShouldBe(2);
        grpc.Dispose();
        json.Dispose();
        await Eventually.ShouldBeAsync(() => fixture.Server.Connections == 0, "closed connections are forgotten");
    }

    [Fact]
    public async Task Large_requests_and_answers_work()
    {
        await using var fixture = await TlsServerFixture.OpenAsync();
        using var grpc = fixture.Grpc();
        var value = new byte[1_000_000];
        new Random(1).NextBytes(value);
        (await grpc.CallAsync(ServerFixture.Put, new PutRequest { Key = s_put.Key, Value = ByteString.CopyFrom(value) })).Code.ShouldBe(0);
        var answer = (await grpc.CallAsync(ServerFixture.Range, new RangeRequest { Key = s_put.Key })).Read(RangeResponse.Parser);
        answer.Kvs.Single().Value.Span.SequenceEqual(value).ShouldBeTrue();
    }

    [Fact]
    public async Task Client_facing_URLs_use_https()
    {
        await using var fixture = await TlsServerFixture.OpenAsync();
        using var grpc = fixture.Grpc();
        var members = (await grpc.CallAsync(ServerFixture.MemberList, new MemberListRequest())).Read(MemberListResponse.Parser).Members;
        members.ShouldAllBe(member => member.ClientURLs.Single().StartsWith("https://", StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_plaintext_client_is_told_that_the_port_requires_TLS()
    {
        await using var fixture = await TlsServerFixture.OpenAsync();
        using var json = new JsonClient(fixture.Server.Address);
        var answer = await json.GetAsync("/version");
        (answer.Status, answer.Body).ShouldBe((400, "This port requires TLS: use https://.\n"));

        using var client = new TcpClient();
        await client.ConnectAsync(IPEndPoint.Parse(fixture.Server.Address));
        await client.GetStream().WriteAsync("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"u8.ToArray());
        using var reader = new StreamReader(client.GetStream());
        (await reader.ReadToEndAsync()).ShouldEndWith("this port requires TLS: use https://");
        fixture.Log.VisibleLines.ShouldBe(
            ["Warning: closed a connection from 127.0.0.1: it does not use TLS, but this port requires it: use https://"]);
    }

    [Fact]
    public async Task A_TLS_client_at_a_plain_port_gets_an_error_and_is_logged_once()
    {
        var log = new RecordingLoggers();
        await using var server = await ServerFixture.StartAsync(new FakeNode(), "127.0.0.1:0", log: log);
        for (var i = 0; i < 3; i++)
        {
            using var client = new TcpClient();
            await client.ConnectAsync(IPEndPoint.Parse(server.Address));
            await client.GetStream().WriteAsync(new byte[] { 22, 3, 1, 0, 200 });
            using var reader = new StreamReader(client.GetStream());
            (await reader.ReadToEndAsync()).ShouldEndWith("This port does not support TLS: use http://.\n");
        }

        log.VisibleLines.ShouldBe(
        [
            "Warning: closed a connection from 127.0.0.1: it uses TLS, but this port does not: use http://, or set server.tls.certificate",
        ]);
    }

    public static TheoryData<string, string> BadCertificates => new()
    {
        { "none", "it has no certificate, but server.tls.client-certificates is required" },
        { "foreign", "its certificate is not signed by a CA in server.tls.authority: CN=alice" },
        { "self-signed", "its certificate is not signed by a CA in server.tls.authority: CN=alice" },
        { "expired", "its certificate has expired or is not valid yet (valid from " },
    };

    [Theory]
    [MemberData(nameof(BadCertificates))]
    public async Task A_bad_certificate_is_refused_and_logged_once(string kind, string reason)
    {
        await using var fixture = await TlsServerFixture.OpenAsync(ClientCertificates.Required);
        using var foreign = DevelopmentCertificateAuthority.Create("theirs", TlsServerFixture.Start, TlsServerFixture.End);
        using var selfSigned = DevelopmentCertificateAuthority.Create("alice", TlsServerFixture.Start, TlsServerFixture.End);
        using var certificate = kind switch
        {
            "foreign" => foreign.IssueForUser("alice", TlsServerFixture.Start, TlsServerFixture.End),
            "self-signed" => selfSigned.Certificate,
            "expired" => fixture.Authority.IssueForUser("alice", TlsServerFixture.Start.AddDays(-2), TlsServerFixture.Start.AddDays(-1)),
            _ => null,
        };
        for (var i = 0; i < 3; i++)
        {
            using var client = fixture.Grpc(certificate);
            await Should.ThrowAsync<HttpRequestException>(() => client.CallAsync(ServerFixture.Put, s_put));
        }

        fixture.Node.Requests.ShouldBe(0);
        await Eventually.ShouldBeAsync(() => fixture.Log.VisibleLines.Any(), "the refusal is logged");
        fixture.Log.VisibleLines.ShouldHaveSingleItem().ShouldStartWith($"Warning: closed a connection from 127.0.0.1: {reason}");
    }

    [Fact]
    public async Task The_names_in_bad_certificates_neither_fill_the_log_nor_break_its_lines()
    {
        await using var fixture = await TlsServerFixture.OpenAsync(ClientCertificates.Required);
        for (var i = 0; i < 3; i++)
        {
            using var untrusted = DevelopmentCertificateAuthority.Create(
                $"alice\nError: {i}", TlsServerFixture.Start, TlsServerFixture.End);
            using var client = fixture.Grpc(untrusted.Certificate);
            await Should.ThrowAsync<HttpRequestException>(() => client.CallAsync(ServerFixture.Put, s_put));
        }

        await Eventually.ShouldBeAsync(() => fixture.Log.VisibleLines.Any(), "the refusal is logged");
        fixture.Log.VisibleLines.ShouldHaveSingleItem().ShouldNotContain("\n");
    }

    [Fact]
    public async Task Plaintext_clients_are_still_served_while_a_cluster_migrates_to_TLS()
    {
        await using var fixture = await TlsServerFixture.OpenAsync(allowsPlain: true);
        using var secured = fixture.Grpc();
        using var plain = new WireClient(fixture.Server.Address);
        using var json = new JsonClient(fixture.Server.Address);
        (await secured.CallAsync(ServerFixture.Put, s_put)).Code.ShouldBe(0);
        (await plain.CallAsync(ServerFixture.Put, s_put)).Code.ShouldBe(0);
        (await json.GetAsync("/version")).Status.ShouldBe(200);

        // The URLs stay http, because other members might not use TLS yet.
        var members = (await secured.CallAsync(ServerFixture.MemberList, new MemberListRequest())).Read(MemberListResponse.Parser).Members;
        members.ShouldAllBe(member => member.ClientURLs.Single().StartsWith("http://", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData(ClientCertificates.Optional)]
    [InlineData(ClientCertificates.Required)]
    public async Task The_common_name_is_the_user_over_both_protocols(ClientCertificates mode)
    {
        await using var fixture = await TlsServerFixture.OpenAsync(mode);
        await ChangeAsync(fixture, new() { Kind = Kind.AddUser, User = "root" });
        await ChangeAsync(fixture, new() { Kind = Kind.GrantRole, User = "root", Role = "root" });
        await ChangeAsync(fixture, new() { Kind = Kind.Enable, Secret = ByteString.CopyFrom(1) });
        using var certificate = fixture.Authority.IssueForUser("root", TlsServerFixture.Start, TlsServerFixture.End);
        using var grpc = fixture.Grpc(certificate);
        using var json = fixture.Json(certificate);
        (await grpc.CallAsync(ServerFixture.Status, new StatusRequest())).Code.ShouldBe(0);
        (await json.PostAsync("/v3/maintenance/status", "{}")).Status.ShouldBe(200);
        fixture.Node.HasMissedUsers = true;
        (await grpc.CallAsync(ServerFixture.Range, new RangeRequest { Key = ByteString.CopyFrom(1) })).Code.ShouldBe(14);
        fixture.Node.HasMissedUsers = false;
        if (mode == ClientCertificates.Required) return;

        using var anonymous = fixture.Grpc();
        (await anonymous.CallAsync(ServerFixture.Status, new StatusRequest())).Message.ShouldBe("etcdserver: user name is empty");
    }

    [Fact]
    public async Task A_renewed_certificate_is_used_without_a_restart_and_a_broken_one_is_not()
    {
        await using var fixture = await TlsServerFixture.OpenAsync();
        var old = await GetServerSubjectAsync(fixture);
        using var renewed = fixture.Authority.IssueForNode("n1-renewed", ["127.0.0.1"], TlsServerFixture.Start, TlsServerFixture.End);
        fixture.Replace(renewed);
        fixture.Time.Advance(TimeSpan.FromSeconds(1));
        (await GetServerSubjectAsync(fixture)).ShouldBe("CN=n1-renewed");
        old.ShouldBe("CN=n1");

        await File.WriteAllTextAsync(fixture.Certificate, "half a cert");
        for (var i = 0; i < 3; i++)
        {
            fixture.Time.Advance(TimeSpan.FromSeconds(1));
            (await GetServerSubjectAsync(fixture)).ShouldBe("CN=n1-renewed");
        }

        const string Expected = "Error: the TLS files of the client port have changed but cannot be loaded";
        fixture.Log.Lines.Count(line => line.StartsWith(Expected, StringComparison.Ordinal)).ShouldBe(1);
    }

    [Fact]
    public async Task A_missing_certificate_file_fails_startup()
    {
        var options = new ServerOptions { Tls = new() { Certificate = "no.crt" } };
        var error = await Should.ThrowAsync<IOException>(() => ServerFixture.StartAsync(new FakeNode(), "127.0.0.1:0", server: options));
        error.Message.ShouldStartWith("server.tls.certificate cannot be read from \"no.crt\": ");
    }

    private static async Task<string?> GetServerSubjectAsync(TlsServerFixture fixture)
    {
        using var client = new TcpClient();
        await client.ConnectAsync(IPEndPoint.Parse(fixture.Server.Address));
        await using var stream = new SslStream(client.GetStream());
        var trust = fixture.CreateClientOptions();
        trust.TargetHost = "127.0.0.1";
        await stream.AuthenticateAsClientAsync(trust);
        return (stream.RemoteCertificate as X509Certificate2)?.Subject;
    }

    private static async Task ChangeAsync(TlsServerFixture fixture, AuthChange change) =>
        (await fixture.Node.ProposeAsync(Command.Encode(CommandKind.Auth, change, Caller.Process))).Error.ShouldBeNull();
}
