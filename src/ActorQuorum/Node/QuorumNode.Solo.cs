using System.Net.Sockets;
using ActorQuorum.Configuration;
using ActorQuorum.Core.Clusters;
using ActorQuorum.DataDirectories.Offline;
using ActorQuorum.Node.Instances;
using ActorQuorum.Requests;
using ActorQuorum.RoleScripting;
using ActorQuorum.Scheduling;
using ActorQuorum.StateMachine.Processors;
using ActorQuorum.Stores;
using Microsoft.Extensions.Logging;

namespace ActorQuorum;

// The operations that restart the node within the process: solo and recover (force a new single-node cluster), reset (delete the
// data), repair (discard diverged data) and reload. Each stops the current RaftInstance, may change the data directory, and starts a new
// instance.
public sealed partial class QuorumNode : ISoloNode
{
    private const int PortAttempts = 50;
    private static readonly TimeSpan s_portRetryDelay = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan s_handOverTimeout = TimeSpan.FromSeconds(1);

    /// <summary>Held during a restart. Stopping the node acquires it permanently, which prevents later restarts.</summary>
    private readonly SemaphoreSlim _restartGate = new(1, 1);

    /// <summary>Separates the node as a single-node cluster, without the consent of the other members.</summary>
    /// <remarks>
    /// <para>
    /// The node leaves its cluster for good. It keeps all entries of its log, and gets a new random cluster id and a higher term. Entries
    /// that the old cluster had not committed are committed in the new one. The revision jumps ahead, so that fencing tokens keep rising.
    /// A watch that resumes at a skipped revision ends with <see cref="CompactedException"/>.
    /// </para>
    /// <para>
    /// The new cluster is a fork, which replaces nothing. The other members continue, and list the node as a member until you remove it.
    /// Clients that list their addresses stay with them, but take the node out of load balancers first. If the other members are
    /// permanently lost, call <see cref="RecoverAsync(CancellationToken)"/> instead.
    /// </para>
    /// <para>
    /// A leader first tries to transfer its leadership for up to one second. Until the node has restarted, requests fail with
    /// <see cref="QuorumError.NoLeader"/> and can be retried immediately. A pending request that may have taken effect fails with
    /// <see cref="QuorumError.OutcomeUnknown"/>.
    /// </para>
    /// </remarks>
    /// <param name="cancellationToken">Cancels the operation, unless it has already started.</param>
    /// <returns>
    /// A task that completes when the node has restarted. The node becomes the leader about one election timeout later.
    /// <see cref="NodeStatus.ClusterId"/> is the new id.
    /// </returns>
    /// <exception cref="InvalidOperationException">
    /// The node uses in-memory storage or has no log entries yet. It keeps running unchanged.
    /// </exception>
    /// <exception cref="QuorumException">The node is stopping, or another solo or reset operation is in progress.</exception>
    /// <exception cref="IOException">
    /// The data directory could not be changed. The node restarts with either the old or the new data, and its status shows which.
    /// If the restart also fails, <see cref="IQuorumNode.Completion"/> faults with the same exception.
    /// </exception>
    public Task SoloAsync(CancellationToken cancellationToken = default) =>
        RestartAsync(ShutdownReason.Solo, ValidateSolo, store => MakeSolo(store, ClusterIntent.Fork), cancellationToken);

    /// <summary>
    /// Replaces a cluster that has permanently lost its majority with a single-node cluster of this node, like <c>aq recover</c>.
    /// </summary>
    /// <remarks>
    /// Writes that have not reached this node are lost. Clients switch to the new cluster, and an old member stops as soon as it reaches
    /// this node. If this node's cluster is a fork, only that fork is replaced. The node first asks the other members whether they have a
    /// quorum, which takes a few seconds. Its log, its revision and pending requests are treated as by <see cref="SoloAsync"/>.
    /// </remarks>
    /// <param name="cancellationToken">Cancels the operation, unless it has already started.</param>
    /// <returns>A task that completes when the node has restarted. Add the other members again afterwards.</returns>
    /// <exception cref="InvalidOperationException">
    /// The cluster or an earlier replacement still has a quorum, or the node uses in-memory storage or has no log entries yet. It keeps
    /// running unchanged.
    /// </exception>
    /// <exception cref="QuorumException">The node is stopping, or another solo, recovery or reset is in progress.</exception>
    /// <exception cref="IOException">The data directory could not be changed. See <see cref="SoloAsync"/>.</exception>
    public Task RecoverAsync(CancellationToken cancellationToken = default) => RecoverAsync(ClusterIntent.Recover, cancellationToken);

    internal Task RecoverAsync(ClusterIntent intent, CancellationToken cancellationToken)
    {
        return RestartAsync(ShutdownReason.Solo, ValidateSolo, store => MakeSolo(store, intent), cancellationToken, ThrowIfServingAsync);

        async Task ThrowIfServingAsync()
        {
            var others = View.OtherMembers.Select(member => member.PeerAddress);
            if (await ReplacementGuard.FindConflictAsync(_options, View.Lineage, intent, others).ConfigureAwait(false) is { } conflict)
                throw new InvalidOperationException($"{conflict} {ReplacementGuard.RecoveryAdvice}");
        }
    }

    /// <summary>Deletes the log, term, vote, snapshots and data of a node that is the only member of its cluster.</summary>
    /// <remarks>
    /// The node restarts under the same name with an empty data directory. It rejoins its configured cluster as a follower, and can
    /// vote once that cluster has accepted it. It never forms a new cluster. Requests fail as described for <see cref="SoloAsync"/>.
    /// </remarks>
    /// <param name="cancellationToken">Cancels the operation, unless it has already started.</param>
    /// <returns>A task that completes when the node has restarted.</returns>
    /// <exception cref="InvalidOperationException">
    /// The cluster has other members, which rely on this node's votes and entries (stop the node and use <c>aq reset</c> instead),
    /// or the node uses in-memory storage (restart it instead). In both cases, the node keeps running unchanged.
    /// </exception>
    /// <exception cref="QuorumException">The node is stopping, or another solo or reset operation is in progress.</exception>
    /// <exception cref="IOException">The data directory could not be changed. See <see cref="SoloAsync"/>.</exception>
    public Task ResetAsync(CancellationToken cancellationToken = default) =>
        RestartAsync(ShutdownReason.Reset, ValidateReset, Reset, cancellationToken);

    /// <summary>Deletes this node's corrupt state, so that it receives the leader's state.</summary>
    internal async Task RepairAsync()
    {
        try
        {
            await RestartAsync(ShutdownReason.Reset, static () => null, Repair, CancellationToken.None).ConfigureAwait(false);
        }
        catch (Exception failure)
        {
            // This task is never awaited. The next state check detects the damage again.
            _services.Logger.LogError(failure, "{Node} could not replace its data: {Reason}", _options.Name, failure.Message);
        }
    }

    /// <summary>
    /// Reloads the newest snapshot and the log. The old state is released first, so that both are never in memory together.
    /// </summary>
    private async Task ReloadAsync()
    {
        try
        {
            await RestartAsync(ShutdownReason.Reload, static () => null, _ => _instance.ReleaseKeys(), CancellationToken.None)
                .ConfigureAwait(false);
        }
        catch (Exception failure)
        {
            // This task is never awaited. The node is then stopping, or has started again.
            _services.Logger.LogError(failure, "{Node} could not reload its data: {Reason}", _options.Name, failure.Message);
        }
    }

    private string? ValidateSolo()
    {
        if (_options.Storage == StorageKind.Memory)
        {
            return $"{_options.Name} stores nothing on disk (storage = memory), so it cannot restart with its data. "
                + "Run `aq snapshot save`, and restore the snapshot into the data directory of a node with storage = disk.";
        }

        return Status.LastIndex > 0
            ? null
            : $"{_options.Name} has no log entries yet. Start a new node with its own configuration instead.";
    }

    private string? ValidateReset()
    {
        var others = View.OtherMembers.Select(member => member.Name).ToArray();
        if (others.Length > 0)
        {
            return $"{_options.Name} shares its cluster with other members ({string.Join(", ", others)}), "
                + "which rely on its votes and entries. "
                + "Stop the node and run `aq reset`, or first make it a single-node cluster with `aq solo`.";
        }

        return _options.Storage == StorageKind.Memory
            ? $"{_options.Name} stores nothing on disk (storage = memory). Restart it instead."
            : null;
    }

    private void MakeSolo(OfflineNodeStore store, ClusterIntent intent)
    {
        var (before, stored, now) = (store.Identity.ClusterId, store.Read(), _services.Time.GetUtcNow());
        var kind = store.GetLineage(stored).YieldsFork(intent) ? "fork" : "replacement";
        var identity = store.MakeSolo(stored, NewIncarnation, NewId, now, intent: intent);
        _services.Logger.LogWarning(
            "{Node} has left cluster {Before:x16} and now forms cluster {Cluster:x16} alone, as a {Kind}. "
            + "It keeps its entries up to {Index}, and continues in term {Term} or later",
            _options.Name, before, identity.ClusterId, kind, stored.LastIndex, stored.GetNewTerm(now));
        if (new FreshNumbers(now).ClockWarning is { } warning) _services.Logger.LogWarning("{Node}: {Warning}", _options.Name, warning);
    }

    private void Reset(OfflineNodeStore store)
    {
        var before = store.Identity.ClusterId;
        store.Reset(NewIncarnation);
        _services.Metrics.ResetCommitIndex();
        _services.Logger.LogWarning(
            "{Node} was reset: its data from cluster {Before:x16} has been deleted. "
            + "It belongs to cluster {Cluster:x16} again, and cannot vote until that cluster accepts its new data directory",
            _options.Name, before, store.Identity.ConfiguredClusterId);
    }

    private void Repair(OfflineNodeStore store)
    {
        store.Repair(NewIncarnation);
        _services.Metrics.ResetCommitIndex();
        _services.Logger.LogWarning(
            "{Node} deleted its data. It cannot vote until cluster {Cluster:x16} accepts its new data directory",
            _options.Name, store.Identity.ClusterId);
    }

    private ulong NewIncarnation() => _services.Incarnations.Next();

    /// <summary>Stops the current instance and changes its data directory. Starts a new instance even if the change failed.</summary>
    private async Task RestartAsync(
        ShutdownReason reason, Func<string?> validate, Action<OfflineNodeStore> changeStore, CancellationToken cancellationToken,
        Func<Task>? prepare = null)
    {
        ProcessorExecution.ThrowIfInHandler();
        cancellationToken.ThrowIfCancellationRequested();
        if (Scheduler.IsSimulated)
            throw new NotSupportedException("A simulated application cannot restart its node alone. Test this call with real nodes.");
        if (IsStopping) throw CreateRejection(QuorumError.Stopped, "the node is stopping");
        if (!await _restartGate.WaitAsync(TimeSpan.Zero, CancellationToken.None).ConfigureAwait(false))
            throw CreateRejection(QuorumError.ChangeInProgress, "another solo or reset of this node is in progress; retry later");
        try
        {
            if (validate() is { } why) throw new InvalidOperationException(why);
            if (prepare is not null) await prepare().ConfigureAwait(false);
            await StopInstanceAsync(reason).ConfigureAwait(false);
            var failure = await Task.Run(() => TryChangeStore(changeStore), CancellationToken.None).ConfigureAwait(false);
            await StartAfterChangeAsync(failure).ConfigureAwait(false);
        }
        finally
        {
            _restartGate.Release();
        }
    }

    private bool IsStopping
    {
        get
        {
            lock (_stopGate) return _stopping is not null;
        }
    }

    private async Task StopInstanceAsync(ShutdownReason reason)
    {
        var instance = _instance;
        if (Role == Role.Leader && Members.Count > 1) await instance.HandOverAsync(s_handOverTimeout).ConfigureAwait(false);
        instance.BeginShutdown(reason);
        NotifyRoleReaders();

        // Tell the role scripts (the operator's scripts that run on a role change) that this node is not the leader.
        _services.Roles.ReportRole(new ScriptRole(false, "", Fence.FromTerm(Status.Term)));
        await instance.ShutDownAsync(reason).ConfigureAwait(false);
        if (instance.Completion.Exception?.InnerException is not { } cause) return;
        instance.MarkAsLast();
        throw new QuorumException(
            QuorumError.Stopped, $"the node failed before the restart, and its data is unchanged: {cause.Message}", cause);
    }

    private Exception? TryChangeStore(Action<OfflineNodeStore> changeStore)
    {
        // With in-memory storage, the next instance starts empty anyway, as if it had been reset.
        if (_options.Storage == StorageKind.Memory) return null;
        try
        {
            using var store = OfflineNodeStore.Open(_services.Files, _options);
            changeStore(store);
            return null;
        }
        catch (Exception failure)
        {
            // The node must start again after any failure, because callers wait for it.
            return failure;
        }
    }

    private async Task StartAfterChangeAsync(Exception? failure)
    {
        if (IsStopping)
        {
            _instance.MarkAsLast();
            throw new QuorumException(
                QuorumError.Stopped, "the node was stopped during the restart; its data directory has the old or the new data", failure);
        }

        try
        {
            await StartNextInstanceAsync().ConfigureAwait(false);
        }
        catch (Exception cause)
        {
            // Any exception during the restart stops the node permanently.
            _instance.MarkAsLast();
            var reason = failure is null ? cause.Message : $"{failure.Message} {cause.Message}";
            var restartFailure = new IOException($"{_options.Name} could not restart: {reason}", failure ?? cause);

            // Awaiting this would deadlock, because stopping waits for this method to return.
            _ = FailAsync(restartFailure);
            throw restartFailure;
        }

        if (failure is null) return;
        var problem = "could not finish the change. "
            + $"Its status shows whether it continues with the old data or the new data: {failure.Message}";
        _services.Logger.LogError(failure, "{Node} {Problem}", _options.Name, problem);
        throw new IOException($"{_options.Name} {problem}", failure);
    }

    /// <summary>
    /// Retries if the port is in use. While the node is not listening, the OS may briefly assign the port to an outgoing connection.
    /// </summary>
    private async Task StartNextInstanceAsync()
    {
        for (var attempt = 1; ; attempt++)
        {
            try
            {
                await StartInstanceAsync(CancellationToken.None).ConfigureAwait(false);
                return;
            }
            catch (IOException busy) when (
                busy.InnerException is SocketException { SocketErrorCode: SocketError.AddressAlreadyInUse } && attempt < PortAttempts)
            {
                await Task.Delay(s_portRetryDelay, _services.Time).ConfigureAwait(false);
            }
        }
    }
}
