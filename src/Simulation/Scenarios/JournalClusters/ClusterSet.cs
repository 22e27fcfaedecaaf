using ActorQuorum.Configuration;
using ActorQuorum.Core;
using ActorQuorum.JournalFormats;
using ActorQuorum.Journals.Slicing;
using ActorQuorum.StateMachine;
using ActorQuorum.Stores;
using ActorQuorum.TestKit;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.TestKit.Cluster.Programs;
using ActorQuorum.TestKit.Processes;
using ActorQuorum.TestKit.Programs;

namespace ActorQuorum.Proofs.JournalClusters;

/// <summary>
/// The environment of the multi-cluster journal simulation: two to four simulated clusters on one virtual clock, and the programs
/// (simulated application processes) that use them. A cluster's name also serves as its endpoint.
/// </summary>
internal sealed class ClusterSet
{
    private static readonly string[] s_names = [JournalMap.FirstClusterName, "b", "c", "d"];
    private static readonly TimeSpan s_maxPause = TimeSpan.FromMilliseconds(400);

    private readonly Dictionary<int, SimulatedNode> _restored = [];
    private readonly List<ProgramProcess> _started = [];
    private int _stopCount;

    public ClusterSet(SimulationOptions options)
    {
        var simulation = new Simulation(options.Seed);
        Names = s_names[..(2 + (int)new SplitMix64(options.Seed ^ 0x511C_E500).Below(s_names.Length - 1))];
        All = [.. Names.Select(SimulatedCluster (name, number) => Create(simulation, name, (options.Seed * 4) + (ulong)number))];
        Programs = new(All[0], options);
    }

    public static PersistenceKeys Keys { get; } = new("simulated");

    public string[] Names { get; }

    public SimulatedCluster[] All { get; }

    public ProgramSet Programs { get; }

    public SplitMix64 Random => Programs.Random;

    /// <summary>Redirects a cluster's endpoint to a restored node.</summary>
    public void Replace(int cluster, SimulatedNode restored) => _restored[cluster] = restored;

    /// <summary>
    /// Starts a program that runs a step in a loop. After an error from the store, it starts the step again, as a restarted actor would.
    /// </summary>
    /// <param name="name">The program's name in traces.</param>
    /// <param name="begin">Runs at each start of the program, and returns the step.</param>
    public void Start(string name, Func<JournalProgram, Func<Task>> begin)
    {
        // A program that crashed shortly before StopPrograms is restarted afterwards, and must then do nothing.
        var stops = _stopCount;
        Programs.Start(name, (program, _) => stops == _stopCount ? RepeatAsync(program, begin) : Task.CompletedTask);
    }

    public void StopPrograms()
    {
        _stopCount++;
        foreach (var program in _started) program.Process.Crash();
    }

    private async Task RepeatAsync(ProgramProcess program, Func<JournalProgram, Func<Task>> begin)
    {
        _started.Add(program);
        var step = begin(new(this, program));
        while (true)
        {
            await program.DelayAsync(s_maxPause);
            try
            {
                await step();
            }
            catch (QuorumException)
            {
                // The next step begins with a recovery.
            }
        }
    }

    private static SimulatedCluster Create(Simulation simulation, string name, ulong seed)
    {
        var random = new SplitMix64(seed ^ 0xF11E_5E75);
        var hasValueFiles = !random.OneIn(3);
        var hasIndexFiles = hasValueFiles && random.OneIn(2);
        var nodes = random.OneIn(4) ? random.Pick(1, 2) : 3;
        return new(CommandSet.Current, nodes, seed, Configure, simulation: simulation);

        NodeOptions Configure(NodeOptions node)
        {
            var log = hasValueFiles ? RandomSettings.ChooseValueFiles(seed, node.Log) : node.Log;
            return node with { ClusterName = name, Log = hasIndexFiles ? RandomSettings.ChooseIndexFiles(seed, log) : log };
        }
    }

    /// <summary>One simulated application process, with its connections to the clusters.</summary>
    internal sealed class JournalProgram(ClusterSet clusters, ProgramProcess program)
    {
        private readonly Dictionary<(int Cluster, SimulatedNode? Node), IStoreGateway> _gateways = [];

        public ProgramProcess Process => program;

        /// <summary>
        /// Simulates a misconfiguration: while this is not zero, each endpoint leads to the cluster that many positions further on.
        /// </summary>
        public int EndpointShift { get; set; }

        public QuorumStore Open(string name) => new(new Endpoint(() => Connect(Array.IndexOf(clusters.Names, name))));

        /// <summary>Creates a router for the simulated journal.</summary>
        /// <param name="configuresAll">Whether all clusters are configured. Otherwise the router finds them in the journal's map.</param>
        /// <param name="acceptsAnyMap">See <see cref="JournalRouter.AcceptsAnyMap"/>.</param>
        public JournalRouter CreateRouter(bool configuresAll, bool acceptsAnyMap = false)
        {
            var named = clusters.Names.Take(configuresAll ? clusters.Names.Length : 1).ToDictionary(name => name, Open);
            return new(new(named, cluster => Open(cluster.Endpoints)), Keys) { AcceptsAnyMap = acceptsAnyMap };
        }

        private IStoreGateway Connect(int wanted)
        {
            var cluster = (wanted + EndpointShift) % clusters.All.Length;
            var node = clusters._restored.GetValueOrDefault(cluster);
            if (!_gateways.TryGetValue((cluster, node), out var gateway))
                gateway = _gateways[(cluster, node)] = clusters.Programs.Connect(program, clusters.All[cluster], node).Gateway;
            return gateway;
        }
    }

    private sealed class Endpoint(Func<IStoreGateway> connect) : IStoreGateway
    {
        public Task<CommandResult> ProposeAsync(StoreRequest command, CancellationToken cancellationToken) =>
            connect().ProposeAsync(command, cancellationToken);

        public Task<CommandResult> QueryAsync(StoreRequest query, Consistency consistency, CancellationToken cancellationToken) =>
            connect().QueryAsync(query, consistency, cancellationToken);

        public IAsyncEnumerable<StoreChanges> WatchAsync(StoreWatchRequest watch, CancellationToken cancellationToken) =>
            connect().WatchAsync(watch with { Kind = WatchKind.Ordinary }, cancellationToken);
    }
}
