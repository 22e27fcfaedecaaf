using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using ActorQuorum.Configuration;
using ActorQuorum.Core.Clusters;
using ActorQuorum.Platform;
using ActorQuorum.Platform.Certificates;
using ActorQuorum.Remoting;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.Remoting.Sockets;
using ActorQuorum.Tests.ActorSystems;
using ActorQuorum.Tests.Platform;

namespace ActorQuorum.Tests.Remoting;

/// <summary>One CA signs members, users and services. Each caller's source address is 127.0.0.1, as if it were behind NAT.</summary>
public sealed class PeerAdmissionTests : IDisposable
{
    private const string Rejection = "Closed a connection from 127.0.0.1";

    private readonly OpenSsl _files = new();

    public enum Receiver
    {
        KnowsCaller,
        DialsCallerElsewhere,
        KnowsOthers,
        HasNoLeader,
        IsAlone,
    }

    public void Dispose() => _files.Dispose();

    [SkippableTheory]
    [InlineData(Receiver.KnowsCaller, "n2", "IP:127.0.0.2", "127.0.0.2", true)]
    [InlineData(Receiver.KnowsCaller, "127.0.0.2", "", "127.0.0.2", true)]
    [InlineData(Receiver.KnowsCaller, "127.0.0.2", "IP:127.0.0.77", "127.0.0.2", true)]
    [InlineData(Receiver.KnowsCaller, "members", "IP:127.0.0.1,IP:127.0.0.2", "127.0.0.2", true)]
    [InlineData(Receiver.DialsCallerElsewhere, "n2", "IP:127.0.0.9", "127.0.0.2", true)]
    [InlineData(Receiver.HasNoLeader, "added", "IP:127.0.0.2", "127.0.0.2", true)]
    [InlineData(Receiver.HasNoLeader, "added", "DNS:localhost", "localhost", true)]
    [InlineData(Receiver.IsAlone, "other", "IP:127.0.0.2", "127.0.0.2", true)]
    [InlineData(Receiver.KnowsCaller, "alice", "", "127.0.0.2", false)]
    [InlineData(Receiver.KnowsCaller, "service", "IP:127.0.0.77", "127.0.0.2", false)]
    [InlineData(Receiver.KnowsOthers, "service", "IP:127.0.0.2", "127.0.0.2", false)]
    [InlineData(Receiver.HasNoLeader, "service", "IP:127.0.0.77", "127.0.0.2", false)]
    [InlineData(Receiver.HasNoLeader, "localhost", "", "localhost", false)]
    public async Task Only_a_certificate_for_a_member_is_admitted(
        Receiver state, string commonName, string hosts, string advertisedHost, bool isAdmitted)
    {
        await _files.CreateRootAsync("ca");
        await _files.IssueAsync("n1", "ca", "subjectAltName=IP:127.0.0.1");
        await _files.IssueAsync("caller", "ca", hosts.Length > 0 ? $"subjectAltName={hosts}" : "", commonName);
        using var elsewhere = new TcpListener(IPAddress.Parse("127.0.0.9"), 0);
        elsewhere.Start();
        await using var systems = new NodeSystems();
        var receiver = new TestMember(
            systems, 1, akka: CreateSettings(_files.GetPath("n1.pem"), _files.GetPath("ca.crt")), change: options => options with
            {
                AcceptsUnknownPeers = () => state == Receiver.HasNoLeader,
                DialAddresses = state == Receiver.DialsCallerElsewhere
                    ? new Dictionary<string, string> { ["n2"] = $"{elsewhere.LocalEndpoint}" }
                    : options.DialAddresses,
            });
        var caller = new TestMember(
            systems, 2, host: advertisedHost, akka: CreateSettings(_files.GetPath("caller.pem"), _files.GetPath("ca.crt")));
        if (state is Receiver.KnowsCaller or Receiver.DialsCallerElsewhere) receiver.Peers.Connect(caller.Id, caller.Address);
        else if (state != Receiver.IsAlone) receiver.Peers.Connect(new(3), new PeerAddress("n3", $"{elsewhere.LocalEndpoint}"));

        (await IsAdmittedAsync(systems, caller, receiver)).ShouldBe(isAdmitted, string.Join('\n', systems.Loggers.Lines));
    }

    [SkippableTheory]
    [InlineData("n1.quorum.test", "", true)]
    [InlineData("127.0.0.1", "subjectAltName=IP:127.0.0.4", true)]
    [InlineData("127.0.0.1", "subjectAltName=DNS:alice", false)]
    [InlineData("127.0.0.1", "", false)]
    public async Task An_unknown_host_may_be_a_common_name_unless_the_certificate_looks_like_a_users(
        string ownHost, string extensions, bool isAdmitted)
    {
        await _files.CreateRootAsync("ca");
        await _files.IssueAsync("n1", "ca", "subjectAltName=IP:127.0.0.1", commonName: "n1.quorum.test");
        await _files.IssueAsync("added", "ca", extensions, commonName: "localhost");
        using var own = X509CertificateLoader.LoadCertificateFromFile(_files.GetPath("n1.crt"));
        using var added = X509CertificateLoader.LoadCertificateFromFile(_files.GetPath("added.crt"));

        var rejection = await new PeerAdmission().CheckAsync(added, "localhost", own, ownHost, default);

        (rejection is null).ShouldBe(isAdmitted, rejection);
    }

    [SkippableFact]
    public async Task A_probe_gets_the_announcement_only_with_a_certificate_of_the_members_CA()
    {
        await _files.CreateRootAsync("ca");
        await _files.CreateRootAsync("other");
        await _files.IssueAsync("n1", "ca", "subjectAltName=IP:127.0.0.1");
        await using var systems = new NodeSystems();
        var lineage = ClusterLineage.Of(new(0xA, 1), recorded: null).Derive(ClusterIntent.Fork, 0xC << 24, nowMs: 5);
        var receiver = new TestMember(
            systems, 1, change: options => options with { GetAnnouncement = () => new(0xC, 1, 1, [new(1)]) { Lineage = lineage } },
            host: "127.0.0.1", akka: CreateSettings(_files.GetPath("n1.pem"), _files.GetPath("ca.crt")));
        var address = HostAndPort.Parse(receiver.Address.Address);

        (await PeerProbe.AskAsync(address, tls: null)).ShouldBeNull();
        (await PeerProbe.AskAsync(address, await LoadAsync("other"))).ShouldBe(PeerProbe.Unidentified);
        var tls = await LoadAsync("ca");
        await Eventually.ShouldBeAsync(async () => (await PeerProbe.AskAsync(address, tls))?.Lineage == lineage, "the node replies");

        async Task<LoadedTls> LoadAsync(string authority)
        {
            await _files.IssueAsync($"by-{authority}", authority, "subjectAltName=IP:127.0.0.9");
            var settings = CreateSettings(_files.GetPath($"by-{authority}.pem"), _files.GetPath("ca.crt"));
            var section = Akka.Configuration.ConfigurationFactory.ParseString(settings).WithFallback(AkkaDefaults.Settings)
                .GetConfig(PeerTls.Section);
            using var port = new PortTls(PeerTls.ReadSettings(section, "127.0.0.9")!, _ => { }, TimeProvider.System);
            return port.Loaded;
        }
    }

    [SkippableFact]
    [Trait("Length", "medium")]
    public async Task Once_a_node_has_a_leader_only_that_leader_and_members_stay_connected()
    {
        await _files.CreateRootAsync("ca");
        await using var systems = new NodeSystems();
        var index = 1;
        var leaderId = MemberId.None;
        var receiver = await StartAsync(1, options => options with
        {
            AcceptsUnknownPeers = () => leaderId.IsNone, GetLeader = () => leaderId,
            GetAnnouncement = () => leaderId.IsNone ? null : new(0xC, 1, index, [leaderId]),
        });
        var leader = await StartAsync(2);
        var added = await StartAsync(3);
        var service = await StartAsync(4);
        foreach (var caller in new[] { leader, added, service }) (await IsAdmittedAsync(systems, caller, receiver)).ShouldBeTrue();
        await Eventually.ShouldBeAsync(() => receiver.Peers.PeerCount == 3, "the node has heard all callers");

        receiver.Peers.Connect(added.Id, added.Address);
        leaderId = leader.Id;

        await Eventually.ShouldBeAsync(() => !service.Peers.GetConnectionStatus(receiver.Id).IsConnected, "the service is disconnected");
        index = 2;
        foreach (var caller in new[] { service, added })
        {
            caller.Peers.Send(receiver.Id, Greeting.Instance);
            await Eventually.ShouldBeAsync(
                () => caller.Peers.GetConnectionStatus(receiver.Id).Announcement is (0xC, 1, 2, [{ Value: 2 }]),
                "both rejected and admitted callers learn the members");
        }

        service.Peers.GetConnectionStatus(receiver.Id).IsConnected.ShouldBeFalse();
        leader.Warnings.Concat(added.Warnings).ShouldBeEmpty();

        async Task<TestMember> StartAsync(ulong id, Func<PeerOptions, PeerOptions>? change = null)
        {
            await _files.IssueAsync($"n{id}", "ca", $"subjectAltName=IP:127.0.0.{id}");
            var settings = CreateSettings(_files.GetPath($"n{id}.pem"), _files.GetPath("ca.crt"));
            return new(systems, id, change: change, host: $"127.0.0.{id}", akka: settings);
        }
    }

    [SkippableTheory]
    [InlineData("DNS:*.quorum.test", "n2.quorum.test", true)]
    [InlineData("DNS:*.quorum.test", "n2.other.test", false)]
    [InlineData("DNS:quorum_n2_1", "quorum_n2_1", true)]
    [InlineData("IP:fe80::2", "[fe80::2%1]", true)]
    public async Task Wildcards_and_unusual_hosts_match(string names, string host, bool isValid)
    {
        await _files.CreateRootAsync("ca");
        await _files.IssueAsync("n2", "ca", $"subjectAltName={names}");
        using var certificate = X509CertificateLoader.LoadCertificateFromFile(_files.GetPath("n2.crt"));

        certificate.IsValidFor(host).ShouldBe(isValid);
    }

    [SkippableTheory]
    [InlineData("*.quorum.test", "", true)]
    [InlineData("n2.quorum.test", "subjectAltName=IP:127.0.0.1", true)]
    [InlineData("n2.quorum.test+OU=servers", "", true)]
    [InlineData("other.test+OU=n2.quorum.test", "", false)]
    [InlineData("*.test", "", false)]
    [InlineData("n2.quorum.test", "subjectAltName=DNS:other.test", false)]
    public async Task A_common_name_counts_as_it_does_for_an_outgoing_connection(string commonName, string extensions, bool isValid)
    {
        await _files.CreateRootAsync("ca");
        await _files.IssueAsync("n2", "ca", extensions, commonName);
        using var certificate = X509CertificateLoader.LoadCertificateFromFile(_files.GetPath("n2.crt"));

        certificate.IsValidFor("n2.quorum.test").ShouldBe(isValid);
        certificate.IsValidFor("n2.quorum.test.").ShouldBe(isValid);
        certificate.IsValidFor("n2.quorum.test", allowsCommonName: false).ShouldBeFalse();
    }

    [SkippableTheory]
    [InlineData("*.test", "n2.test")]
    [InlineData("*.quorum.test", "n_2.quorum.test")]
    public async Task A_wildcard_that_the_handshake_rejects_is_not_valid(string commonName, string host)
    {
        await _files.CreateRootAsync("ca");
        await _files.IssueAsync("n2", "ca", commonName: commonName);
        using var certificate = X509CertificateLoader.LoadCertificateFromFile(_files.GetPath("n2.crt"));

        certificate.IsValidFor(host).ShouldBeFalse();
    }

    [Theory]
    [InlineData("member", true)]
    [InlineData("alice", false)]
    [InlineData("stranger", false)]
    public async Task Certificates_from_cfssl_work_with_an_intermediate_CA(string name, bool isAdmitted)
    {
        var folder = Path.Combine(Repository.Root, "tests/Support/Certificates/Cfssl").Replace('\\', '/');
        await using var systems = new NodeSystems();
        var receiver = new TestMember(systems, 1, akka: CreateSettings($"{folder}/member.pem", $"{folder}/cluster.crt"));
        var caller = new TestMember(systems, 2, akka: CreateSettings($"{folder}/{name}.pem", $"{folder}/cluster.crt"));
        receiver.Peers.Connect(caller.Id, caller.Address);

        (await IsAdmittedAsync(systems, caller, receiver)).ShouldBe(isAdmitted, string.Join('\n', systems.Loggers.Lines));
    }

    private static string CreateSettings(string certificate, string authority) =>
        $"akka.remote.socket.tls {{ enabled = on, certificate.path = \"{certificate}\", authority.path = \"{authority}\" }}\n";

    private static async Task<bool> IsAdmittedAsync(NodeSystems systems, TestMember caller, TestMember receiver)
    {
        caller.Peers.Connect(receiver.Id, receiver.Address);
        await Eventually.ShouldBeAsync(
            () => caller.IsConnectedTo(receiver) || systems.Loggers.Has(Rejection), "the caller is admitted or rejected");
        return caller.IsConnectedTo(receiver);
    }
}
