using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using ActorQuorum.Platform.Certificates;
using ActorQuorum.Platform.LocalFiles;
using ActorQuorum.Tls;

namespace ActorQuorum.Cli.Certificates;

/// <summary>
/// A folder with a development certificate authority (CA) and the certificates it has signed. Each certificate and each private key
/// has its own file, readable only by the current user. Existing certificates are never overwritten.
/// </summary>
internal sealed class CertificateFolder : IDisposable
{
    // Every node certificate includes these hosts, so that commands on the same machine can always connect.
    private static readonly string[] s_loopbackHosts = ["localhost", "127.0.0.1", "::1"];

    // The CA outlives the certificates, so that they can be renewed.
    private static readonly TimeSpan s_authorityLifetime = TimeSpan.FromDays(3650);

    // Certificates are backdated because the clocks of other machines may be behind.
    private static readonly TimeSpan s_clockSkew = TimeSpan.FromHours(1);

    private readonly DateTimeOffset _from;
    private readonly DateTimeOffset _until;
    private readonly DevelopmentCertificateAuthority _authority;
    private readonly List<string> _created = [];

    /// <summary>Opens the folder, and creates the CA if it does not exist. The lifetime applies to new certificates.</summary>
    /// <exception cref="IOException">The folder cannot be used.</exception>
    public CertificateFolder(string path, DateTimeOffset now, TimeSpan lifetime)
    {
        Paths = new(Path.GetFullPath(path));
        _from = now - s_clockSkew;
        _until = now + lifetime;
        AtomicFile.CreateDirectory(
            Path.GetDirectoryName(Path.TrimEndingDirectorySeparator(Paths.Folder)) ?? Paths.Folder, isPrivate: false);
        AtomicFile.CreateDirectory(Paths.Folder, isPrivate: true);
        if (File.Exists(Paths.Authority))
        {
            _authority = new(
                CertificateFile.ReadWithPrivateKey(Paths.Authority, Paths.GetKeyPath(CertificatePaths.AuthorityName), password: null)
                    .TargetCertificate);
        }
        else
        {
            _authority = DevelopmentCertificateAuthority.Create(
                $"ActorQuorum development {Convert.ToHexString(RandomNumberGenerator.GetBytes(4))}", _from, now + s_authorityLifetime);
            Write(CertificatePaths.AuthorityName, _authority.Certificate);
        }
    }

    public CertificatePaths Paths { get; }

    /// <summary>The names of the newly created files, without extensions.</summary>
    public IReadOnlyList<string> Created => _created;

    /// <summary>Creates a node certificate for the given hosts and localhost, unless it already exists.</summary>
    public void AddNode(string name, params IEnumerable<string> hosts) =>
        Add(name, () => _authority.IssueForNode(name, hosts.Concat(s_loopbackHosts).Distinct(), _from, _until));

    /// <summary>Returns the hosts for which a node's certificate is not valid.</summary>
    public string[] FindMissingHosts(string name, string[] hosts)
    {
        if (_created.Contains(name)) return [];
        using var certificate = X509CertificateLoader.LoadCertificateFromFile(Paths.GetCertificatePath(name));
        return Array.FindAll(hosts, host => Uri.CheckHostName(host) != UriHostNameType.Unknown && !certificate.MatchesHostname(host));
    }

    /// <summary>Creates a user certificate, unless it already exists.</summary>
    public void AddUser(string user) => Add(CertificatePaths.GetUserFileName(user), () => _authority.IssueForUser(user, _from, _until));

    public void Dispose() => _authority.Dispose();

    private void Add(string file, Func<X509Certificate2> issue)
    {
        if (File.Exists(Paths.GetCertificatePath(file))) return;
        using var certificate = issue();
        Write(file, certificate);
    }

    private void Write(string name, X509Certificate2 certificate)
    {
        // Write the key first, so that a crash cannot leave a certificate without its key.
        using var key = certificate.GetECDsaPrivateKey()!;
        Write(Paths.GetKeyPath(name), key.ExportPkcs8PrivateKeyPem());
        Write(Paths.GetCertificatePath(name), certificate.ExportCertificatePem());
        _created.Add(name);
    }

    private static void Write(string path, string text) => AtomicFile.Write(path, text + "\n", isPrivate: true);
}
