using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using ActorQuorum.Compatibility.Tests.Items;

namespace ActorQuorum.Compatibility.Tests.FirstRelease;

// In this collection, because its metric tests see all instruments in the process.
[Collection(nameof(RunningNodes))]
public sealed class MutualTlsTests(RunningNodes nodes)
{
    [Fact]
    public async Task The_old_transport_section_turns_on_tls_between_members()
    {
        var folder = nodes.GetPath("certificates").Replace('\\', '/');
        (await Programs.RunAsync([ChildProcess.Aq, "certs", "--dir", folder, "n1=127.0.0.1"])).ShouldSucceed();
        using var certificate = X509Certificate2.CreateFromPemFile($"{folder}/n1.crt", $"{folder}/n1.key");
        await File.WriteAllBytesAsync($"{folder}/n1.pfx", certificate.Export(X509ContentType.Pkcs12, "secret"));
        var peer = Loopback.FreeAddress();
        var options = SettingItems.Load($$"""
            actorquorum { runtime = akka, storage = memory, cluster.members.n1.peer = "{{peer}}" }
            akka.remote {
              enabled-transports = ["akka.remote.mutual-tls"]
              mutual-tls {
                certificate { path = "{{folder}}/n1.pfx", password = secret }
                authority.path = "{{folder}}/ca.crt"
              }
            }
            """);

        await using var node = await QuorumNode.StartAsync(options, configure: null);

        using var client = new TcpClient();
        await client.ConnectAsync(IPEndPoint.Parse(peer));
        await using var tls = new SslStream(client.GetStream());
        await tls.AuthenticateAsClientAsync(new SslClientAuthenticationOptions
        {
            TargetHost = "127.0.0.1",
            ClientCertificates = [X509CertificateLoader.LoadPkcs12FromFile($"{folder}/n1.pfx", "secret")],
            RemoteCertificateValidationCallback = (_, presented, _, _) => certificate.Equals(presented),
        }).InTime();
        tls.IsEncrypted.ShouldBeTrue();
    }
}
