using ActorQuorum.Platform.Certificates;
using ActorQuorum.Replicas;

namespace ActorQuorum.Node.Checks;

/// <summary>
/// Reports a problem to the operator when a TLS certificate of the node's client or peer port is about to expire, or its files are
/// unusable. It checks whenever a port checks its certificate files, so it needs no timer.
/// </summary>
internal sealed class CertificateMonitor(string node, Func<ProblemRegistry> getProblems, TimeProvider time)
{
    private readonly Lock _gate = new();

    /// <summary>The directory in which the ports save their certificate revocation lists. Null for an in-memory node.</summary>
    public string? DataDirectory { get; init; }

    /// <summary>The port's TLS state, or null if the port has no TLS.</summary>
    public PortTls? Clients
    {
        get;
        set
        {
            field = value;
            Subscribe(value);
        }
    }

    /// <inheritdoc cref="Clients"/>
    public PortTls? Peers
    {
        get;
        set
        {
            field = value;
            Subscribe(value);
        }
    }

    public IEnumerable<CertificateExpiration> Expirations => Ports.SelectMany(port => port.Loaded.Expirations);

    private IEnumerable<PortTls> Ports => new[] { Clients, Peers }.OfType<PortTls>();

    private void Subscribe(PortTls? port)
    {
        if (DataDirectory is not null) port?.PersistRevocationListsIn(DataDirectory);
        port?.OnChecked = Report;
        Report();
    }

    private void Report()
    {
        lock (_gate)
        {
            ReportExpirations(getProblems());
            ReportFaults(getProblems());
        }
    }

    private void ReportExpirations(ProblemRegistry problems)
    {
        var now = time.GetUtcNow();
        var expiring = Expirations.Where(expiration => expiration.Expiry.IsNear(now)).ToList();
        if (expiring.MinBy(expiration => expiration.Time) is not { } first)
        {
            problems.Clear(ProblemKind.CertificateExpiring);
            return;
        }

        var verb = first.Time < now ? "expired" : "expires";
        var remedy = expiring.Exists(expiration => expiration.IsAuthority)
            ? $"Add a new CA certificate to {ListPaths(areAuthorities: true)} on all members. "
                + "Then replace each certificate that the old CA issued."
            : $"Replace {ListPaths(areAuthorities: false)} with a renewed certificate, and install the matching private key.";
        problems.Set(new(
            ProblemKind.CertificateExpiring, $"The certificate in {first.File.Name} of {node} {verb} at {first.Time:u}.",
            $"{remedy} The node loads the files without a restart."));

        string ListPaths(bool areAuthorities) =>
            string.Join(" and ", expiring.Where(expiration => expiration.IsAuthority == areAuthorities)
                .Select(expiration => expiration.File.Path).Distinct());
    }

    private void ReportFaults(ProblemRegistry problems)
    {
        if (Ports.SelectMany(port => port.Faults).FirstOrDefault() is { } fault)
            problems.Set(new(ProblemKind.TlsFilesUnusable, $"{node} has unusable TLS files: {fault.Description}", fault.Remedy));
        else
            problems.Clear(ProblemKind.TlsFilesUnusable);
    }
}
