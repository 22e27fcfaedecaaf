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
        await using var rig = await TlsServerRig.OpenAsync();
        using var grpc = rig.Grpc();
        using var json = rig.Json();
        for (var i = 0; i < 3; i++)
        {
            (await grpc.CallAsync(ServerRig.Put, s_put)).Code.ShouldBe(0);
            (await json.PostAsync("/v3/kv/range", """{"key":"aw=="}""")).Status.ShouldBe(200);
        }

        rig.Server.Connections.ShouldBe(2);
        grpc.Dispose();
        json.Dispose();
        await Eventually.ShouldBeAsync(() => rig.Server.Connections == 0, "closed connections are forgotten");
    }

    [Fact]
    public async Task Large_requests_and_answers_work()
    {
        await using var rig = await TlsServerRig.OpenAsync();
        using var grpc = rig.Grpc();
        var value = new byte[1_000_000];
        new Random(1).NextBytes(value);
        (await grpc.CallAsync(ServerRig.Put, new PutRequest { Key = s_put.Key, Value = ByteString.CopyFrom(value) })).Code.ShouldBe(0);
        var answer = (await grpc.CallAsync(ServerRig.Range, new RangeRequest { Key = s_put.Key })).Read(RangeResponse.Parser);
        answer.Kvs.Single().Value.Span.SequenceEqual(value).ShouldBeTrue();
    }

    [Fact]
    public async Task Client_facing_URLs_use_https()
    {
        await using var rig = await TlsServerRig.OpenAsync();
        using var grpc = rig.Grpc();
        var members = (await grpc.CallAsync(ServerRig.MemberList, new MemberListRequest())).Read(MemberListResponse.Parser).Members;
        members.ShouldAllBe(member => member.ClientURLs.Single().StartsWith("https://", StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_plaintext_client_is_told_that_the_port_requires_TLS()
    {
        await using var rig = await TlsServerRig.OpenAsync();
        using var json = new JsonClient(rig.Server.Address);
        var answer = await json.GetAsync("/version");
        (answer.Status, answer.Body).ShouldBe((400, "This port requires TLS: use https://.\n"));

        using var client = new TcpClient();
        await client.ConnectAsync(IPEndPoint.Parse(rig.Server.Address));
        await client.GetStream().WriteAsync("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"u8.ToArray());
        using var reader = new StreamReader(client.GetStream());
        (await reader.ReadToEndAsync()).ShouldEndWith("this port requires TLS: use https://");
        rig.Log.VisibleLines.ShouldBe(
            ["Warning: closed a connection from 127.0.0.1: it does not use TLS, but this port requires it: use https://"]);
    }

    [Fact]
    public async Task A_TLS_client_at_a_plain_port_gets_an_error_and_is_logged_once()
    {
        var log = new RecordingLoggers();
        await using var server = await ServerRig.StartAsync(new FakeNode(), "127.0.0.1:0", log: log);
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
        await using var rig = await TlsServerRig.OpenAsync(ClientCertificates.Required);
        using var foreign = DevelopmentAuthority.Create("theirs", TlsServerRig.Start, TlsServerRig.End);
        using var selfSigned = DevelopmentAuthority.Create("alice", TlsServerRig.Start, TlsServerRig.End);
        using var certificate = kind switch
        {
            "foreign" => foreign.IssueForUser("alice", TlsServerRig.Start, TlsServerRig.End),
            "self-signed" => selfSigned.Certificate,
            "expired" => rig.Authority.IssueForUser("alice", TlsServerRig.Start.AddDays(-2), TlsServerRig.Start.AddDays(-1)),
            _ => null,
        };
        for (var i = 0; i < 3; i++)
        {
            using var client = rig.Grpc(certificate);
            await Should.ThrowAsync<HttpRequestException>(() => client.CallAsync(ServerRig.Put, s_put));
        }

        rig.Node.Requests.ShouldBe(0);
        await Eventually.ShouldBeAsync(() => rig.Log.VisibleLines.Any(), "the refusal is logged");
        rig.Log.VisibleLines.ShouldHaveSingleItem().ShouldStartWith($"Warning: closed a connection from 127.0.0.1: {reason}");
    }

    [Fact]
    public async Task The_names_in_bad_certificates_neither_fill_the_log_nor_break_its_lines()
    {
        await using var rig = await TlsServerRig.OpenAsync(ClientCertificates.Required);
        for (var i = 0; i < 3; i++)
        {
            using var untrusted = DevelopmentAuthority.Create($"alice\nError: {i}", TlsServerRig.Start, TlsServerRig.End);
            using var client = rig.Grpc(untrusted.Certificate);
            await Should.ThrowAsync<HttpRequestException>(() => client.CallAsync(ServerRig.Put, s_put));
        }

        await Eventually.ShouldBeAsync(() => rig.Log.VisibleLines.Any(), "the refusal is logged");
        rig.Log.VisibleLines.ShouldHaveSingleItem().ShouldNotContain("\n");
    }

    [Fact]
    public async Task Plaintext_clients_are_still_served_while_a_cluster_migrates_to_TLS()
    {
        await using var rig = await TlsServerRig.OpenAsync(allowsPlain: true);
        using var secured = rig.Grpc();
        using var plain = new WireClient(rig.Server.Address);
        using var json = new JsonClient(rig.Server.Address);
        (await secured.CallAsync(ServerRig.Put, s_put)).Code.ShouldBe(0);
        (await plain.CallAsync(ServerRig.Put, s_put)).Code.ShouldBe(0);
        (await json.GetAsync("/version")).Status.ShouldBe(200);

        // The URLs stay http, because other members might not use TLS yet.
        var members = (await secured.CallAsync(ServerRig.MemberList, new MemberListRequest())).Read(MemberListResponse.Parser).Members;
        members.ShouldAllBe(member => member.ClientURLs.Single().StartsWith("http://", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData(ClientCertificates.Optional)]
    [InlineData(ClientCertificates.Required)]
    public async Task The_common_name_is_the_user_over_both_protocols(ClientCertificates mode)
    {
        await using var rig = await TlsServerRig.OpenAsync(mode);
        await ChangeAsync(rig, new() { Kind = Kind.AddUser, User = "root" });
        await ChangeAsync(rig, new() { Kind = Kind.GrantRole, User = "root", Role = "root" });
        await ChangeAsync(rig, new() { Kind = Kind.Enable, Secret = ByteString.CopyFrom(1) });
        using var certificate = rig.Authority.IssueForUser("root", TlsServerRig.Start, TlsServerRig.End);
        using var grpc = rig.Grpc(certificate);
        using var json = rig.Json(certificate);
        (await grpc.CallAsync(ServerRig.Status, new StatusRequest())).Code.ShouldBe(0);
        (await json.PostAsync("/v3/maintenance/status", "{}")).Status.ShouldBe(200);
        rig.Node.HasMissedUsers = true;
        (await grpc.CallAsync(ServerRig.Range, new RangeRequest { Key = ByteString.CopyFrom(1) })).Code.ShouldBe(14);
        rig.Node.HasMissedUsers = false;
        if (mode == ClientCertificates.Required) return;

        using var anonymous = rig.Grpc();
        (await anonymous.CallAsync(ServerRig.Status, new StatusRequest())).Message.ShouldBe("etcdserver: user name is empty");
    }

    [Fact]
    public async Task A_renewed_certificate_is_used_without_a_restart_and_a_broken_one_is_not()
    {
        await using var rig = await TlsServerRig.OpenAsync();
        var old = await GetServerSubjectAsync(rig);
        using var renewed = rig.Authority.IssueForNode("n1-renewed", ["127.0.0.1"], TlsServerRig.Start, TlsServerRig.End);
        rig.Replace(renewed);
        rig.Time.Advance(TimeSpan.FromSeconds(1));
        (await GetServerSubjectAsync(rig)).ShouldBe("CN=n1-renewed");
        old.ShouldBe("CN=n1");

        await File.WriteAllTextAsync(rig.Certificate, "half a cert");
        for (var i = 0; i < 3; i++)
        {
            rig.Time.Advance(TimeSpan.FromSeconds(1));
            (await GetServerSubjectAsync(rig)).ShouldBe("CN=n1-renewed");
        }

        const string Expected = "Error: the TLS files of the client port have changed but cannot be loaded";
        rig.Log.Lines.Count(line => line.StartsWith(Expected, StringComparison.Ordinal)).ShouldBe(1);
    }

    [Fact]
    public async Task A_missing_certificate_file_fails_startup()
    {
        var options = new ServerOptions { Tls = new() { Certificate = "no.crt" } };
        var error = await Should.ThrowAsync<IOException>(() => ServerRig.StartAsync(new FakeNode(), "127.0.0.1:0", server: options));
        error.Message.ShouldStartWith("server.tls.certificate cannot be read from \"no.crt\": ");
    }

    private static async Task<string?> GetServerSubjectAsync(TlsServerRig rig)
    {
        using var client = new TcpClient();
        await client.ConnectAsync(IPEndPoint.Parse(rig.Server.Address));
        await using var stream = new SslStream(client.GetStream());
        var trust = rig.CreateClientOptions();
        trust.TargetHost = "127.0.0.1";
        await stream.AuthenticateAsClientAsync(trust);
        return (stream.RemoteCertificate as X509Certificate2)?.Subject;
    }

    private static async Task ChangeAsync(TlsServerRig rig, AuthChange change) =>
        (await rig.Node.ProposeAsync(Command.Encode(CommandKind.Auth, change, Caller.Process))).Error.ShouldBeNull();
}
