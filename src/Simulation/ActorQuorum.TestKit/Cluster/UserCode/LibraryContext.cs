using ActorQuorum.Client;
using ActorQuorum.Client.Transport;
using ActorQuorum.Locks;
using ActorQuorum.Node.Instances;
using ActorQuorum.Scheduling;
using ActorQuorum.Stores;
using ActorQuorum.TestKit.Cluster.Calls;
using ActorQuorum.TestKit.Processes;

namespace ActorQuorum.TestKit.Cluster.UserCode;

/// <summary>
/// The ambient context through which ActorQuorum's client libraries run inside a simulated program (application process). It replaces their
/// clocks, scheduling and network with simulated ones, and reports their calls and locks to the test's timeline.
/// </summary>
/// <param name="process">The program's process.</param>
/// <param name="urgent">Represents the client's dedicated threads, which meet lease deadlines even when the thread pool is starved.</param>
internal sealed class LibraryContext(UserProcess process, SimulatedProcess urgent)
    : SchedulingContext, IClientNetwork, IHasLockObserver, INodeSimulator
{
    public override TimeProvider Time => process.Process.Clock;

    public override TimeProvider UrgentTime => urgent.Clock;

    public override string ProcessName => process.Name;

    public ILockObserver Locks => process.Calls;

    private ClientRouter Router => field ??= new(process.Host.Cluster, ClientRouterKind.Direct);

    public override ulong NewId() => process.Host.Random.Next();

    /// <summary>Replaces a random ID, such as a GUID, with one that is the same in every run of this seed.</summary>
    public override string Stabilize(string id) => process.Host.Stabilize(id);

    public override void Cancel(CancellationTokenSource source) => process.Run(context: null, source.Cancel);

    public override void Post(SendOrPostCallback d, object? state) => process.RunLater(() => d(state));

    public override void Block(Task task) => process.Threads.Block(task);

    public override void Note(string text) => process.Calls.Note(text);

    public QuorumClient CreateClient() => new(Redirect(Router.Options), Open, Decorate);

    /// <summary>Points a client's options at the simulated nodes, and removes the credentials and certificates.</summary>
    public QuorumClientOptions Redirect(QuorumClientOptions options)
    {
        if (options.RequestTimeout > process.Host.RequestTimeout) process.Host.RequestTimeout = options.RequestTimeout;
        return options with
        {
            Endpoints = Router.Options.Endpoints, ReadAgain = null,
            User = null, Password = null, AuthorityFile = null, CertificateFile = null, KeyFile = null,
        };
    }

    public IChannel Open(string address, TokenSource? tokens, ClusterHeaderSource getClusterFingerprint) =>
        new SimulatedChannel(Router, process.Link, () => process.Process, address, tokens, getClusterFingerprint);

    public IStoreGateway Decorate(IStoreGateway gateway) => new UserGateway(gateway, process);

    public RaftInstance StartInstance(NodeLifetimeServices services, Action onRoleChanged) =>
        EmbeddedNode.Start(process, services, onRoleChanged);
}
