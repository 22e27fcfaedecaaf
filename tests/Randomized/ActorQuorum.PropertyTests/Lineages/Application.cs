using ActorQuorum.Client;
using ActorQuorum.Locks;
using ActorQuorum.TestKit.Cluster.Programs;

namespace ActorQuorum.PropertyTests.Lineages;

/// <summary>An acknowledged write.</summary>
/// <param name="Application">Who wrote.</param>
/// <param name="Cluster">The cluster that executed the write.</param>
/// <param name="Token">The fencing token of the lock under which it was written, or else the write's revision.</param>
/// <param name="StartedAt">When the application began to acquire the lock, or to write.</param>
/// <param name="EndedAt">When the response arrived.</param>
internal sealed record Write(Application Application, IntendedCluster Cluster, long Token, TimeSpan StartedAt, TimeSpan EndedAt)
{
    public override string ToString() =>
        FormattableString.Invariant($"{Application} got token {Token} from {Cluster} at {EndedAt.TotalSeconds:F2} s");
}

/// <summary>A process with a real client, which writes keys and acquires a lock until it is stopped.</summary>
internal sealed class Application
{
    private static readonly TimeSpan s_maxPause = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan s_requestTimeout = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan s_lockTtl = TimeSpan.FromSeconds(2);

    private readonly Datacenter _datacenter;
    private readonly ProgramProcess _program;
    private readonly Action<Write> _acknowledged;
    private int _attempts;

    public Application(Datacenter datacenter, string name, Site site, IEnumerable<Machine> machines, Action<Write> acknowledged)
    {
        _datacenter = datacenter;
        _acknowledged = acknowledged;
        _program = datacenter.CreateProgram(name);
        Site = site;
        StartedAt = datacenter.Now;
        var endpoints = machines.Select(Datacenter.GetEndpoint).ToArray();
        datacenter.Random.Shuffle(endpoints);
        _program.Start(() => RunAsync(new() { Endpoints = endpoints, RequestTimeout = s_requestTimeout }));
    }

    public Site Site { get; }

    public TimeSpan StartedAt { get; }

    /// <summary>The latest acknowledged write, or null while the application counts as new.</summary>
    public Write? LastWrite { get; private set; }

    public string? LastError { get; private set; }

    public void Stop() => _program.Process.Crash();

    public override string ToString() => $"{_program.Name} ({Site})";

    private async Task RunAsync(QuorumClientOptions options)
    {
        using var client = _datacenter.Router.Connect(_datacenter.GetLink(Site), () => _program.Process, options);
        await using var locks = new QuorumLocks(client.Store, new() { TimeToLive = s_lockTtl, Holder = "holder", Time = _program.Time });
        while (true)
        {
            try
            {
                await WriteAsync(client, LastWrite is not null && _datacenter.Random.Next(2) == 0 ? locks : null);
            }
            catch (QuorumException error)
            {
                LastError = error.Message;
            }

            await _program.DelayAsync(s_maxPause);
        }
    }

    private async Task WriteAsync(QuorumClient client, QuorumLocks? locks)
    {
        var startedAt = _datacenter.Now;
        var key = $"{_program.Name}/{++_attempts}";
        await using var held = locks is null ? null : await locks.TryAcquireAsync("lock");
        var revision = await client.Store.PutAsync(key, "value");

        // A lock that is still held comes from the cluster that has executed the write, because a switch ends all locks.
        var token = held is { IsHeld: true } ? held.FencingToken : revision;
        var endedAt = _datacenter.Now;

        // Check outside this process, whose errors the simulator would report as the application's.
        _datacenter.Host.Simulation.After(TimeSpan.Zero, () =>
        {
            _datacenter.Observe();
            var write = new Write(this, _datacenter.FindWriter(key), token, startedAt, endedAt);
            _acknowledged(write);
            LastWrite = write;
        });
    }
}
