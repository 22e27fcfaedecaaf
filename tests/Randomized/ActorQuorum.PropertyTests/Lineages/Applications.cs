using ActorQuorum.Tests.Models;

namespace ActorQuorum.PropertyTests.Lineages;

/// <summary>
/// The clients, which all list the same addresses: a long-running application at each site, and a stream of new ones that write once.
/// </summary>
internal sealed class Applications(Datacenter datacenter, Action<Write> acknowledged)
{
    private static readonly TimeSpan s_maxStartInterval = TimeSpan.FromSeconds(1.5);
    private static readonly TimeSpan s_newLifetime = TimeSpan.FromSeconds(4);

    private readonly Dictionary<Site, Application> _running = [];
    private int _count;

    public IEnumerable<Application> Running => _running.Values;

    public void Start()
    {
        foreach (var site in Enum.GetValues<Site>()) Restart(site);
        KeepStarting();
    }

    public void Restart(Site site)
    {
        _running.GetValueOrDefault(site)?.Stop();
        _running[site] = new(datacenter, $"running-{++_count}", site, datacenter.Machines, acknowledged);
    }

    /// <summary>Starts an application that exits after its first acknowledged write.</summary>
    public Application StartNew(Site site) => new(datacenter, $"new-{++_count}", site, datacenter.Machines, write =>
    {
        write.Application.Stop();
        acknowledged(write);
    });

    /// <summary>Like <see cref="StartNew"/>, but the application lists only one machine, so the oracles ignore it.</summary>
    public Application StartFor(Machine machine) =>
        new(datacenter, $"direct-{++_count}", Datacenter.GetSite(machine), [machine], write => write.Application.Stop());

    private void KeepStarting()
    {
        var simulation = datacenter.Host.Simulation;
        simulation.After(s_newLifetime, StartNew(datacenter.Random.Pick(Enum.GetValues<Site>())).Stop);
        simulation.After(s_maxStartInterval * datacenter.Random.NextDouble(), KeepStarting);
    }
}
