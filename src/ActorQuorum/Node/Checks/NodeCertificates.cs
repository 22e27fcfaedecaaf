using ActorQuorum.Platform.Certificates;
using ActorQuorum.Replicas;

namespace ActorQuorum.Node.Checks;

/// <summary>
/// Reports a problem to the operator when a TLS certificate of the node's client or peer port is about to expire, or its files are
/// unusable. It checks whenever a port checks its certificate files, so it needs no timer.
/// </summary>
internal sealed class NodeCertificates(string node, Func<ProblemBoard> getProblems, TimeProvider time)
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
            Follow(value);
        }
    }

    /// <inheritdoc cref="Clients"/>
    public PortTls? Peers
    {
        get;
        set
        {
            field = value;
            Follow(value);
        }
    }

    public IEnumerable<CertificateEnd> Ends => Ports.SelectMany(port => port.Loaded.Ends);

    private IEnumerable<PortTls> Ports => new[] { Clients, Peers }.OfType<PortTls>();

    private void Follow(PortTls? port)
    {
        if (DataDirectory is not null) port?.KeepListsIn(DataDirectory);
        port?.OnChecked = Report;
        Report();
    }

    private void Report()
    {
        lock (_gate)
        {
            ReportEnds(getProblems());
            ReportFaults(getProblems());
        }
    }

    private void ReportEnds(ProblemBoard problems)
    {
        var now = time.GetUtcNow();
        var ending = Ends.Where(end => end.Expiry.IsNear(now)).ToList();
        if (ending.MinBy(end => end.Time) is not { } first)
        {
            problems.Clear(ProblemKind.CertificateExpiring);
            return;
        }

        var verb = first.Time < now ? "expired" : "expires";
        var remedy = ending.Exists(end => end.IsAuthority)
            ? $"Add a new CA certificate to {ListPaths(areAuthorities: true)} on all members. "
                + "Then replace each certificate that the old CA issued."
            : $"Replace {ListPaths(areAuthorities: false)} with a renewed certificate, and install the matching private key.";
        problems.Set(new(
            ProblemKind.CertificateExpiring, $"The certificate in {first.File.Name} of {node} {verb} at {first.Time:u}.",
            $"{remedy} The node loads the files without a restart."));

        string ListPaths(bool areAuthorities) =>
            string.Join(" and ", ending.Where(end => end.IsAuthority == areAuthorities).Select(end => end.File.Path).Distinct());
    }

    private void ReportFaults(ProblemBoard problems)
    {
        if (Ports.SelectMany(port => port.Faults).FirstOrDefault() is { } fault)
            problems.Set(new(ProblemKind.TlsFilesUnusable, $"{node} has unusable TLS files: {fault.Description}", fault.Remedy));
        else
            problems.Clear(ProblemKind.TlsFilesUnusable);
    }
}
