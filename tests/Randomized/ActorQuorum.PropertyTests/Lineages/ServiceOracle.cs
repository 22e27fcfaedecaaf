namespace ActorQuorum.PropertyTests.Lineages;

/// <summary>Checks that a procedure ends in service without a further step, and that no member stops unless it was replaced.</summary>
internal sealed class ServiceOracle
{
    /// <summary>
    /// How long service may take to return. A silent partition takes 10 s to break a connection or to fail a join, and a supervisor's
    /// restart, an election and a client's next attempt take a few seconds more.
    /// </summary>
    private static readonly TimeSpan s_timeout = TimeSpan.FromSeconds(20);

    private readonly Datacenter _datacenter;
    private readonly Applications _applications;

    public ServiceOracle(Datacenter datacenter, Applications applications)
    {
        _datacenter = datacenter;
        _applications = applications;
        datacenter.NodeExited += OnNodeExited;
    }

    /// <summary>Requires that the production cluster serves a new client and the running ones on a machine's side of the network.</summary>
    public void RequireService(Machine machine)
    {
        var production = _datacenter.Production;
        var start = _datacenter.Now;
        var site = Datacenter.GetSite(machine);
        var running = _applications.Running.Where(application => (machine.Side is null || application.Site == site)
            && application.LastWrite is { } write && MustFollow(write.Cluster, production));
        foreach (var application in running.Append(_applications.StartNew(site)).ToList())
            RequireWrite(application, production, start);
    }

    /// <summary>Requires that a cluster serves a client that lists only this machine.</summary>
    public void RequireDirectService(Machine machine, IntendedCluster cluster) =>
        RequireWrite(_applications.StartFor(machine), cluster, _datacenter.Now);

    public void Require(Func<bool> condition, string what)
    {
        if (!_datacenter.Host.TryRunUntil(condition, s_timeout)) throw ViolationException.NoService($"it is not true that {what}");
    }

    private void RequireWrite(Application application, IntendedCluster cluster, TimeSpan start)
    {
        if (_datacenter.Host.TryRunUntil(IsServed, start + s_timeout - _datacenter.Now)) return;
        throw ViolationException.NoService(
            $"{cluster} has not served {application}. Its last write: {application.LastWrite}. Its last error: {application.LastError}");

        bool IsServed() => application.LastWrite is { } write && write.StartedAt >= start && write.Cluster == cluster;
    }

    /// <summary>A client may have followed another replacement without a write, so production must replace each of those too.</summary>
    private bool MustFollow(IntendedCluster home, IntendedCluster production) => _datacenter.Clusters
        .Where(cluster => cluster.Continues(home)).All(cluster => cluster == production || production.Replaces(cluster));

    private void OnNodeExited(Machine machine, Exception error)
    {
        if (error is not IOException) throw ViolationException.NoService($"{machine} has crashed: {error}");
        if (machine.Directory.Cluster is { IsAccident: false, WasRolledBack: false } cluster && !_datacenter.IsReplaced(cluster))
            throw ViolationException.NoService($"{machine} has stopped, although nothing replaces its {cluster}: {error.Message}");
    }
}
