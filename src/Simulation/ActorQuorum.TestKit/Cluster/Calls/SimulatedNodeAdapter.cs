using ActorQuorum.BackgroundTasks.Members;
using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.Node;
using ActorQuorum.Platform;
using ActorQuorum.Platform.ReadScheduling;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.Replicas;
using ActorQuorum.Requests;
using ActorQuorum.Scheduling;
using ActorQuorum.StateMachine.Auth;
using ActorQuorum.StateMachine.Views;
using ActorQuorum.StateMachine.Watches;

namespace ActorQuorum.TestKit.Cluster.Calls;

/// <summary>
/// Adapts one process of a <see cref="SimulatedNode"/> to the node interfaces that the production gRPC services and embedding applications
/// use.
/// </summary>
/// <remarks>Administrative operations are not supported.</remarks>
internal sealed class SimulatedNodeAdapter(SimulatedCluster cluster, SimulatedNode node) : IQuorumNode, IServedNode
{
    /// <summary>Scans the node's log, so that a starting node does not serve clients with outdated users and permissions.</summary>
    private readonly StartupAuthGuard _auth =
        new(cluster.Servers.HasUsers ? node.LogTerms.Select((_, offset) => node.GetEntry(node.LogBaseIndex + 1 + offset)) : []);

    public ReplicaView View { get; } = node.Actors!.View;

    public NodeStatus Status => View.Status;

    public Task Completion { get; } = node.Process!.Lifetime.Completion;

    public AuthState Auth => _auth.GetState(View.State);

    public bool IsReplayingAuth => _auth.IsReplaying(View.State);

    public bool HasCaughtUp => View.HasCaughtUp;

    public string? Starting => View.Starting;

    public WatchHub Watches { get; } = node.Watches;

    public MemoryBudget? Memory => null;

    public string DataDirectory => "";

    public bool UsesPeerTls => false;

    public string ClusterName => "simulated";

    public int KeyCount => View.State.View.Keys.Live;

    /// <summary>
    /// Proposes a write. The write is still linearizable: <c>Serializable</c> only disables the simulator's check that the response has a
    /// current revision. That check would fail for a retried write, which receives the response of its first attempt.
    /// </summary>
    public Task<CommandResult> ProposeAsync(ReadOnlyMemory<byte> command, CancellationToken cancellationToken) =>
        SendAsync(RequestKind.Command, Consistency.Serializable, command, maxWait: null, cancellationToken);

    public Task<CommandResult> QueryAsync(ReadOnlyMemory<byte> query, Consistency consistency, CancellationToken cancellationToken) =>
        SendAsync(Command.IsForLeader(query) ? RequestKind.Lease : RequestKind.Query, consistency, query, maxWait: null, cancellationToken);

    public ValueTask<CommandResult> ProposeInBatchAsync(
        ReadOnlyMemory<byte> command, TimeSpan? maxWait, CancellationToken cancellationToken) =>
        new(SendAsync(RequestKind.Command, Consistency.Serializable, command, maxWait, cancellationToken));

    public ValueTask<CommandResult> QueryInBatchAsync(
        ReadOnlyMemory<byte> query, Consistency consistency, Requester? requester, CancellationToken cancellationToken) =>
        new(QueryAsync(query, consistency, cancellationToken));

    public long GetCapacityBytes() => long.MaxValue;

    public Task<DebugReport> InspectAsync(CancellationToken cancellationToken) => throw new NotSupportedException();

    public Task<ClusterStatusPoll> PollMembersAsync(CancellationToken cancellationToken) => throw new NotSupportedException();

    public Examination Examine() => throw new NotSupportedException();

    public Task<SnapshotExport> ExportAsync(CancellationToken cancellationToken) => throw new NotSupportedException();

    public Task<bool> HandOverAsync(MemberId successor, TimeSpan timeout) => throw new NotSupportedException();

    /// <summary>As on a real node, the request has the configured timeout, and a cancellation removes it if it still waits.</summary>
    private async Task<CommandResult> SendAsync(
        RequestKind kind, Consistency consistency, ReadOnlyMemory<byte> payload, TimeSpan? maxWait, CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        if (kind == RequestKind.Lease) cluster.Invariants.Leases.RecordArrival(payload);
        var ended = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var request = cluster.Send(node, kind, consistency, payload, node.Options.Limits.RequestTimeout.TotalSeconds, maxWait);
        request.Completed = () => ended.TrySetResult();
        using (cancellationToken.Register(Cancel)) await ended.Task.AnyContext();
        return request.Result ?? throw new QuorumException(request.Error!.Value, request.Message!);

        void Cancel()
        {
            if (ended.TrySetCanceled(cancellationToken)) request.Cancel();
        }
    }
}
