using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using ActorQuorum.Node.Checks;
using ActorQuorum.Platform.Certificates;
using ActorQuorum.Replicas;

namespace ActorQuorum.Tests.Node;

public sealed class CertificateProblemTests : IDisposable
{
    private static readonly DateTimeOffset s_start = DateTimeOffset.UtcNow.AddDays(-1);

    private readonly ScratchFolder _folder = ScratchFolder.InTemp();
    private readonly DevelopmentCertificateAuthority _authority = DevelopmentCertificateAuthority.Create(
        "ca", s_start, s_start.AddDays(100));
    private readonly DevelopmentCertificateAuthority _namesake = DevelopmentCertificateAuthority.Create(
        "ca", s_start, s_start.AddDays(100));
    private readonly ManualTime _time = new();
    private readonly ProblemRegistry _problems = new(new(new(1), "n1", "", ""), logger: null);
    private PortTls _port = null!;
    private string[] _allowedNames = [];
    private string? _peerHost = "127.0.0.1";
    private int _writes;

    public CertificateProblemTests()
    {
        _time.SetUtcNow(s_start.AddDays(1));
        Write("ca", _authority.Certificate.ExportCertificatePem());
        WriteCertificate(_authority);
        WriteList(_authority);
    }

    public void Dispose()
    {
        _port?.Dispose();
        _authority.Dispose();
        _namesake.Dispose();
        _folder.Dispose();
    }

    [Fact]
    public async Task A_certificate_that_ends_soon_is_a_problem_and_a_broken_list_does_not_block_its_renewal()
    {
        WriteCertificate(_authority, days: 14);
        _time.Advance(TimeSpan.FromDays(11));
        Open();
        _problems.All.ShouldHaveSingleItem().Kind.ShouldBe(ProblemKind.CertificateExpiring);

        Write("list", "");
        WriteCertificate(_authority, days: 50);
        await CheckAsync();

        _problems.All.ShouldHaveSingleItem().Description.ShouldContain("only until the next start");
    }

    [Theory]
    [InlineData(3, 2.3, false)]
    [InlineData(3, 2.5, true)]
    [InlineData(3, 3.1, true)]
    [InlineData(85, 70.9, false)]
    [InlineData(85, 71.1, true)]
    public void The_warning_covers_the_last_fifth_of_the_lifetime_and_at_most_14_days(int lifetimeDays, double ageDays, bool isProblem)
    {
        WriteCertificate(_authority, days: lifetimeDays);
        _time.SetUtcNow(s_start.AddDays(ageDays));

        Open();

        _problems.All.Select(problem => problem.Kind).ShouldBe(isProblem ? [ProblemKind.CertificateExpiring] : []);
    }

    [Theory]
    [InlineData(false, "127.0.0.9", "is not valid for 127.0.0.1")]
    [InlineData(true, "127.0.0.1", "is not a member certificate")]
    public async Task A_certificate_that_other_members_would_refuse_is_a_problem(bool isForeign, string host, string reason)
    {
        Open();
        WriteCertificate(isForeign ? _namesake : _authority, host);
        await CheckAsync();
        _problems.All.ShouldHaveSingleItem().Description.ShouldContain(reason);

        WriteCertificate(_authority);
        await CheckAsync();
        _problems.All.ShouldBeEmpty();
    }

    [Theory]
    [InlineData("revoked-members", "127.0.0.1")]
    [InlineData("revoked-clients", null)]
    public void The_lists_that_version_0_12_has_saved_stay_in_force(string file, string? peerHost)
    {
        using var revoked = _authority.IssueForNode("n2", ["127.0.0.1"], s_start, s_start.AddDays(50));
        var list = new CertificateRevocationListBuilder();
        var empty = list.Build(_namesake.Certificate, 1, s_start.AddDays(9), HashAlgorithmName.SHA256);
        list.AddEntry(revoked);
        var revoking = list.Build(_authority.Certificate, 2, s_start.AddDays(9), HashAlgorithmName.SHA256);
        File.WriteAllBytes(GetFile(file).Path, [.. empty, .. revoking]);
        _peerHost = peerHost;

        Open();

        _port.Loaded.ValidateMember(revoked, null).Rejection.ShouldNotBeNull().ShouldContain("revoked");
    }

    [Fact]
    public async Task A_list_of_another_authority_is_a_problem_and_readmits_nobody()
    {
        using var member = _authority.IssueForNode("n2", ["127.0.0.1"], s_start, s_start.AddDays(50));
        WriteList(_authority, member);
        Open();

        WriteList(_namesake);
        await CheckAsync();

        _problems.All.ShouldHaveSingleItem().Description.ShouldContain("which no CA");
        _port.Loaded.ValidateMember(member, null).Rejection.ShouldNotBeNull().ShouldContain("revoked");
    }

    [Theory]
    [InlineData(null)]
    [InlineData("127.0.0.1")]
    public void A_first_start_with_a_list_of_another_authority_is_a_problem_but_locks_nobody_out(string? peerHost)
    {
        using var member = _authority.IssueForNode("n2", ["127.0.0.1"], s_start, s_start.AddDays(50));
        WriteList(_namesake);
        _peerHost = peerHost;

        Open();

        _problems.All.ShouldHaveSingleItem().Description.ShouldContain("which no CA");
        _port.Loaded.ValidateMember(member, null).Rejection.ShouldBeNull();
    }

    [Fact]
    public async Task A_revocation_closes_only_its_connections_even_beside_a_broken_certificate()
    {
        using var revoked = _authority.IssueForUser("revoked", s_start, s_start.AddDays(50));
        using var other = _authority.IssueForUser("other", s_start, s_start.AddDays(50));
        Open();
        List<string> closed = [];
        using var first = _port.Watch(ChainLink.ListAll(revoked, null), _ => closed.Add("open"));
        using var second = _port.Watch(ChainLink.ListAll(other, null), _ => closed.Add("other"));

        Write("certificate", "half");
        WriteList(_authority, revoked);
        await CheckAsync();
        using var late = _port.Watch(ChainLink.ListAll(revoked, null), _ => closed.Add("in its handshake"));

        closed.ShouldBe(["open", "in its handshake"]);
    }

    [Theory]
    [Trait("Kind", "search")]
    [InlineData(1)]
    [InlineData(2)]
    public async Task Through_any_changes_and_restarts_a_member_stays_revoked(int seed)
    {
        var random = new Random(seed);
        using var second = DevelopmentCertificateAuthority.Create("second", s_start, s_start.AddDays(100));
        using var member = second.IssueForNode("n2", ["127.0.0.1"], s_start, s_start.AddDays(50));
        if (seed % 2 == 0) _peerHost = null;
        Open();
        var revokedAt = random.Next(10, 30);
        for (var step = 0; step < 40; step++)
        {
            var signer = step == 0 ? _authority : step == revokedAt ? second : new[] { _authority, _namesake, second }[random.Next(3)];
            var keepsFirst = step > 0 && random.Next(2) == 0;
            var revokes = step == revokedAt || (signer == second && step > revokedAt && random.Next(4) == 0);
            var first = keepsFirst ? _authority.Certificate.ExportCertificatePem() : "";
            Write("ca", $"{second.Certificate.ExportCertificatePem()}\n{first}");
            WriteCertificate(second);
            WriteList(signer, revokes ? member : null, minute: random.Next(40));
            if (random.Next(2) == 0)
            {
                _port.Dispose();
                Open();
            }

            await CheckAsync();

            (_port.Loaded.ValidateMember(member, null).Rejection is not null).ShouldBe(step >= revokedAt);
        }
    }

    [Theory]
    [InlineData(1, true)]
    [InlineData(3, false)]
    public async Task A_list_that_lacks_a_revoked_certificate_is_a_problem_only_if_it_is_older(int minute, bool isProblem)
    {
        using var member = _authority.IssueForNode("n2", ["127.0.0.1"], s_start, s_start.AddDays(50));
        WriteList(_authority, member, minute: 2);
        Open();

        WriteList(_authority, minute: minute);
        await CheckAsync();

        _problems.All.Any(problem => problem.Description.Contains("no longer has the newest CRL")).ShouldBe(isProblem);
        _port.Loaded.ValidateMember(member, null).Rejection.ShouldNotBeNull().ShouldContain("permanent");
    }

    [Fact]
    public async Task An_earlier_list_does_not_apply_to_a_new_authority_with_the_same_name()
    {
        using var member = _namesake.IssueForNode("n2", ["127.0.0.1"], s_start, s_start.AddDays(50));
        WriteList(_authority, member);
        Open();

        Write("ca", _namesake.Certificate.ExportCertificatePem());
        WriteCertificate(_namesake);
        WriteList(_namesake);
        await CheckAsync();

        _port.Loaded.ValidateMember(member, null).Rejection.ShouldBeNull();
        _problems.All.ShouldBeEmpty();
    }

    [Fact]
    public async Task An_authority_that_drops_old_entries_leaves_each_entry_in_at_most_two_saved_lists()
    {
        const int Days = 60, Window = 10;
        Open();
        var listBytes = 0;
        for (var day = 0; day < Days; day++)
        {
            var list = new CertificateRevocationListBuilder();
            foreach (var serial in Enumerable.Range(day + 1, Window)) list.AddEntry([(byte)serial]);
            var bytes = list.Build(_authority.Certificate, day, s_start.AddDays(9), HashAlgorithmName.SHA256, null, s_start.AddHours(day));
            listBytes = bytes.Length;
            Write("list", PemEncoding.WriteString("X509 CRL", bytes));
            await CheckAsync();
        }

        new FileInfo(GetFile("revoked-members").Path).Length.ShouldBeInRange(Days / Window * listBytes, 2 * Days / Window * listBytes);
    }

    [Theory]
    [InlineData("n1", true)]
    [InlineData("n2", false)]
    public async Task A_renamed_certificate_is_a_problem_if_the_member_has_listed_itself(string allowed, bool isProblem)
    {
        _allowedNames = [allowed];
        Open();
        _problems.All.ShouldBeEmpty();

        WriteCertificate(_authority, name: "renamed");
        await CheckAsync();

        _problems.All.Any(problem => problem.Description.Contains("allowed-common-names")).ShouldBe(isProblem);
    }

    [Fact]
    public async Task A_certificate_is_a_problem_until_it_becomes_valid()
    {
        WriteCertificate(_authority, from: _time.GetUtcNow() + PortTls.CheckPeriod);
        Open();
        _problems.All.ShouldHaveSingleItem().Description.ShouldContain("not valid before");

        await CheckAsync();

        _problems.All.ShouldBeEmpty();
    }

    [SkippableFact]
    public void Suites_that_do_not_fit_the_key_are_a_problem()
    {
        Skip.IfNot(OperatingSystem.IsLinux(), "Only Linux can limit the suites.");

        Open("TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384");

        _problems.All.ShouldHaveSingleItem().Description.ShouldContain("cipher-suites");
    }

    private FileSetting GetFile(string name) => new(name, _folder.GetPath(name));

    private void Open(params string[] suites)
    {
        var settings = new PortTlsSettings
        {
            Section = "tls", Handshake = new(null, suites, (_, problem) => new IOException(problem)), PeerHost = _peerHost,
            Certificate = GetFile("certificate"), Authority = GetFile("ca"), RevocationList = GetFile("list"), CommonNames = _allowedNames,
        };
        _port = new(settings, _ => { }, _time);
        _port.Start();
        _ = new CertificateMonitor("n1", () => _problems, _time) { DataDirectory = _folder.Path, Peers = _port };
    }

    private async Task CheckAsync()
    {
        var done = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        _port.OnChecked += () => done.TrySetResult();
        _time.Advance(PortTls.CheckPeriod);
        await done.Task.InTime();
    }

    private void WriteCertificate(
        DevelopmentCertificateAuthority signer, string host = "127.0.0.1", int days = 50, string name = "n1", DateTimeOffset? from = null)
    {
        using var certificate = signer.IssueForNode(name, [host], from ?? s_start, s_start.AddDays(days));
        using var key = certificate.GetECDsaPrivateKey()!;
        Write("certificate", $"{certificate.ExportCertificatePem()}\n{key.ExportPkcs8PrivateKeyPem()}");
    }

    private void WriteList(DevelopmentCertificateAuthority signer, X509Certificate2? revoked = null, int minute = 0)
    {
        var list = new CertificateRevocationListBuilder();
        if (revoked is not null) list.AddEntry(revoked);
        var bytes = list.Build(signer.Certificate, 1, s_start.AddDays(9), HashAlgorithmName.SHA256, null, s_start.AddMinutes(minute));
        Write("list", PemEncoding.WriteString("X509 CRL", bytes));
    }

    private void Write(string name, string text)
    {
        File.WriteAllText(GetFile(name).Path, text);

        // Two writes can fall into one tick of the file system's clock.
        File.SetLastWriteTimeUtc(GetFile(name).Path, s_start.UtcDateTime.AddMinutes(++_writes));
    }
}
