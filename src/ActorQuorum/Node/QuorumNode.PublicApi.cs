using System.Runtime.CompilerServices;
using System.Threading.Channels;
using ActorQuorum.Configuration;
using ActorQuorum.GenericHost;
using ActorQuorum.Node;
using ActorQuorum.Node.Checks;
using ActorQuorum.RoleScripting;
using ActorQuorum.Stores;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace ActorQuorum;

// The most commonly used parts of the public API: starting a node, accessing its store and leases, observing its role, and running work
// while it is the leader.
public sealed partial class QuorumNode
{
    private QuorumStore? _store;
    private QuorumLeases? _leases;
    private event Action? _roleSignals;

    /// <summary>The current role of this node. A stopped node is a follower.</summary>
    public Role Role => CurrentRole.Role;

    /// <summary>Whether this node is the leader.</summary>
    public bool IsLeader => Role == Role.Leader;

    /// <summary>The leader of the latest term that this node has seen, or null.</summary>
    public MemberInfo? Leader => CurrentRole.Leader;

    /// <summary>All members including this node, sorted by name.</summary>
    public IReadOnlyList<MemberInfo> Members => Status.Members;

    /// <summary>The key-value store.</summary>
    public QuorumStore Store =>
        _store ??= new(this) { LogLostLock = (name, cause) => HostedLocks.LogLostLock(_services.Logger, name, cause) };

    /// <summary>The leases. When a lease is not renewed in time, its keys are deleted.</summary>
    public QuorumLeases Leases => _leases ??= new(this);

    private NodeRole CurrentRole
    {
        get
        {
            var status = Status;
            return new(status.Role, status.Term, status.Members.FirstOrDefault(member => member.Id == status.Leader));
        }
    }

    /// <summary>Starts a node, which opens its data directory, listens for peers and participates in the cluster.</summary>
    /// <remarks>If the node has a long log, this waits for its replay, unless there are too few members to elect a leader.</remarks>
    /// <param name="options">The node's settings.</param>
    /// <param name="configure">An optional callback that registers processors.</param>
    /// <param name="loggers">The logger factory, or null.</param>
    /// <param name="cancellationToken">Cancels the start.</param>
    /// <returns>The running node.</returns>
    /// <exception cref="IOException">
    /// The peer port is in use; a role script cannot be run; the data directory is locked, is corrupt or belongs to another node; or the
    /// log requires a processor that was not added.
    /// </exception>
    public static Task<QuorumNode> StartAsync(
        NodeOptions options, Action<QuorumBuilder>? configure = null, ILoggerFactory? loggers = null,
        CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(options);
        var builder = new QuorumBuilder();
        configure?.Invoke(builder);
        return StartAsync(options, builder, loggers ?? NullLoggerFactory.Instance, cancellationToken);
    }

    /// <summary>Starts a single-node cluster for development and tests, and waits until the node is the leader.</summary>
    /// <remarks>The node opens no ports. To start several nodes in one process, use <see cref="LocalCluster"/>.</remarks>
    /// <param name="configure">An optional callback that registers processors.</param>
    /// <param name="dataDirectory">The directory for the data, or null to store everything in memory.</param>
    /// <param name="loggers">The logger factory, or null.</param>
    /// <param name="cancellationToken">Cancels the start.</param>
    /// <returns>The running node.</returns>
    /// <exception cref="IOException">The data directory cannot be used, is in use, or belongs to other nodes.</exception>
    public static async Task<QuorumNode> StartLocalAsync(
        Action<QuorumBuilder>? configure = null, string? dataDirectory = null, ILoggerFactory? loggers = null,
        CancellationToken cancellationToken = default)
    {
        var cluster = await LocalCluster.StartAsync(1, configure, dataDirectory, loggers, cancellationToken).ConfigureAwait(false);
        return cluster.Nodes[0];
    }

    /// <summary>Yields this node's current role, and then a new value whenever the role, the term or the leader changes.</summary>
    /// <remarks>
    /// A slow reader can miss intermediate changes, but never the latest one. The sequence ends when the node stops, so treat its
    /// end as a loss of leadership.
    /// </remarks>
    /// <param name="cancellationToken">Ends the sequence early.</param>
    /// <returns>The current role, followed by its updates.</returns>
    public async IAsyncEnumerable<NodeRole> RoleChanges([EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        // The channel only signals that something has changed. The reader then gets the current role, which is never older than the signal.
        var signal = Channel.CreateBounded<bool>(new BoundedChannelOptions(1) { FullMode = BoundedChannelFullMode.DropWrite });
        void Signal() => signal.Writer.TryWrite(true);
        _roleSignals += Signal;
        using var stopped = new CancellationTokenSource();
        _ = _ended.Task.ContinueWith(
            static (_, writer) => ((ChannelWriter<bool>)writer!).TryComplete(),
            signal.Writer, stopped.Token, TaskContinuationOptions.None, TaskScheduler.Default);
        try
        {
            NodeRole? last = null;
            do
            {
                while (signal.Reader.TryRead(out _))
                {
                }

                var role = CurrentRole;
                if (role == last || _ended.Task.IsCompleted) continue;
                last = role;
                yield return role;
            }
            while (await signal.Reader.WaitToReadAsync(cancellationToken).ConfigureAwait(false));
        }
        finally
        {
            _roleSignals -= Signal;
            await stopped.CancelAsync().ConfigureAwait(false);
        }
    }

    /// <summary>Runs work only while this node is the leader.</summary>
    /// <remarks>
    /// The work starts two election timeouts after this node becomes the leader, which gives a partitioned former leader time to
    /// cancel its own work. A new run waits for this node's previous run to complete. Work can overlap with the next leader's only
    /// if it ignores its token or its process was paused. Use the term as a fencing token to protect external systems in those
    /// cases (docs/dotnet/fencing.md).
    /// </remarks>
    /// <param name="work">
    /// The work to run. It receives the node's role, including the term. If it completes, it does not run again in the same term.
    /// </param>
    /// <param name="cancellationToken">Cancels the current run and prevents later runs.</param>
    /// <returns>
    /// A task that completes when the node stops or the token is cancelled, once the work has finished. It faults if the work throws.
    /// </returns>
    public Task WhileLeadingAsync(Func<NodeRole, CancellationToken, Task> work, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(work);
        return RunAsync(new(work, () => SuccessorWorkDelay, _services.Time));

        async Task RunAsync(LeaderWork leader)
        {
            void Signal() => leader.OnRoleChanged(_ended.Task.IsCompleted ? new(Role.Follower, 0, null) : CurrentRole);
            _roleSignals += Signal;
            try
            {
                await leader.RunAsync(RoleChanges, cancellationToken).ConfigureAwait(false);
            }
            finally
            {
                _roleSignals -= Signal;
            }
        }
    }

    async Task IEmbeddedNode.WhileLeadingAsync(
        Func<LeaderTerm, CancellationToken, Task> work, TimeSpan maxStall, CancellationToken cancellationToken)
    {
        // If the thread pool is starved, transfer the leadership. The default ID lets the node choose the successor.
        using var stalls = new ThreadPoolStallMonitor(maxStall, () => IsLeader, () => Actors.HandOver(default), _services.Logger);
        await WhileLeadingAsync((role, leading) => work(new(role.Term), leading), cancellationToken).ConfigureAwait(false);
    }

    IHealthCheck IEmbeddedNode.ReadyCheck => new ReadyCheck(this);

    IHealthCheck IEmbeddedNode.LeaderCheck => new LeaderHealthCheck(this);

    /// <summary>How long the next leader waits after its election before it starts its work. Zero if there is no other member.</summary>
    internal TimeSpan SuccessorWorkDelay => LeaderDelay.For(View.MaxMemberCount, _options.Election.Timeout);

    private void NotifyRoleReaders() => _roleSignals?.Invoke();
}
