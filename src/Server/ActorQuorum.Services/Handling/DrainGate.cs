using ActorQuorum.Node;
using ActorQuorum.Replicas;
using ActorQuorum.Server.Auth;
using ActorQuorum.Server.Calls;
using ActorQuorum.Server.Errors;
using Grpc.Core;

namespace ActorQuorum.Server.Handling;

/// <summary>
/// Moves clients to other members while this member is drained (it is unhealthy and has stopped serving data) or removed, or does not
/// serve the client's machine. It rejects new data calls with a retryable error, cancels streams and lock waits, and closes their
/// connections. The port stays open, because operators and probes need it.
/// </summary>
internal sealed class DrainGate(IQuorumNode node, RemoteAccess? remote, TimeProvider time) : IDisposable
{
    private static readonly TimeSpan s_period = TimeSpan.FromSeconds(1);

    private readonly IServedNode? _served = IServedNode.Of(node);
    private readonly Lock _gate = new();
    private readonly HashSet<LongCall> _longCalls = [];
    private ITimer? _timer;

    private NodeProblem? DrainReason => _served?.View?.DrainReason;

    /// <summary>Whether the data calls of a call's client are rejected.</summary>
    public bool IsClosedTo(ClientCall call) => DrainReason is not null || remote?.FindRejection(call) is not null;

    /// <exception cref="RpcException">The call must go to another member. It has had no effect.</exception>
    public void Check(ClientCall call, bool isStream)
    {
        if (remote?.FindRejection(call) is { } rejection && call.Method != "/etcdserverpb.Cluster/MemberList")
            throw RejectRemoteClient(call, rejection, remote.MayOthersServe);
        if (DrainReason is not { } cause) return;
        var isGo = IsGoClient(call);
        if (call.Method == "/etcdserverpb.Maintenance/Snapshot")
        {
            var reason = $"{cause.Description} Its data may be stale, so save the backup from another member.";
            throw ErrorTable.Failure(StatusCode.Unavailable, reason);
        }

        // Reject every data call (on keys, leases or locks). Reject other calls only from a Go client, and only if this node's state is
        // stale.
        if (!CallAccess.IsDataCall(call.Method) && !(isGo && NeedsOtherMember(call))) return;

        CloseConnection(call);
        if (isGo) throw ErrorTable.NotSent.ToException();
        var status = ErrorTable.ToStatus(cause.Kind == ProblemKind.Removed ? QuorumError.NotAMember : QuorumError.NoLeader);
        if (isStream) status = ErrorTable.TryAgain(status);
        throw status.WithReason(cause.Description);
    }

    /// <summary>Cancels a stream or a lock wait within a second after the node drains. Dispose the result when the call ends.</summary>
    public IDisposable? Supervise(ClientCall call)
    {
        // Keep-alive streams call Link themselves, which saves a second token source on streams that often carry a single request.
        if (!CallAccess.IsDataCall(call.Method) || call.Method == "/etcdserverpb.Lease/LeaseKeepAlive") return null;
        var source = Link(call);
        call.Begin(call.Method, call.Deadline, source.Token);
        return source;
    }

    /// <summary>Returns a token source that is canceled when the call is canceled or the node drains.</summary>
    public CancellationTokenSource Link(ClientCall call)
    {
        var supervised = new LongCall(this, call);
        lock (_gate)
        {
            _longCalls.Add(supervised);
            if (_timer is null) StartTimer();
        }

        return supervised;
    }

    public void Dispose()
    {
        lock (_gate) _timer?.Dispose();
    }

    private static bool IsGoClient(ClientCall call) =>
        call.GetHeader("user-agent").ToString().Contains("grpc-go/", StringComparison.Ordinal);

    /// <summary>
    /// Closes a Go client's connection only after a delay. That client reconnects immediately and keeps this endpoint in its rotation, so
    /// it would otherwise handshake again for each call that it sends here.
    /// </summary>
    private static void CloseConnection(ClientCall call) => call.CloseConnection(after: IsGoClient(call) ? s_period : TimeSpan.Zero);

    private static bool IsAboutThisNode(ClientCall call) => call.Method.StartsWith("/etcdserverpb.Maintenance/", StringComparison.Ordinal);

    /// <summary>
    /// Returns a retryable error that says what to do. A Go client gets it only if no other member would serve the call, because that
    /// client fails over only after a fixed text.
    /// </summary>
    private RpcException RejectRemoteClient(ClientCall call, NodeProblem reason, bool mayOthersServe)
    {
        if (mayOthersServe && !IsAboutThisNode(call))
        {
            CloseConnection(call);
            if (IsGoClient(call)) return ErrorTable.NotSent.ToException();
        }

        // A node that has not caught up may only have missed that authentication is enabled.
        if (_served is { HasCaughtUp: false }) return StartupRejections.Starting.ToException();
        return ErrorTable.TryAgain($"{reason.Description} {reason.Remedy}").ToException();
    }

    /// <summary>
    /// Whether a call that is not a data call, such as a login or a membership call, must go to another member because this node no longer
    /// applies new log entries. Maintenance calls are exempt, because they are about this particular node.
    /// </summary>
    private bool NeedsOtherMember(ClientCall call) => !IsAboutThisNode(call) && _served!.View!.IsStale;

    private void StartTimer()
    {
        using (ExecutionContext.SuppressFlow()) _timer = time.CreateTimer(_ => OnTimer(), null, s_period, Timeout.InfiniteTimeSpan);
    }

    private void OnTimer()
    {
        LongCall[] ended;
        lock (_gate)
        {
            ended = DrainReason is not null || remote is { IsClosed: true } ? [.. _longCalls.Where(call => call.MustEnd)] : [];
            foreach (var call in ended) call.MarkCanceledByDrain();
            _timer!.Dispose();
            _timer = null;
            if (_longCalls.Count > 0) StartTimer();
        }

        // Cancel outside the lock, because a cancellation can run the rest of the call synchronously.
        foreach (var call in ended) call.Cancel();
    }

    private sealed class LongCall : CancellationTokenSource
    {
        private readonly DrainGate _owner;
        private readonly ClientCall _call;
        private readonly CancellationTokenRegistration _link;

        public LongCall(DrainGate owner, ClientCall call)
        {
            _owner = owner;
            _call = call;
            _link = call.CancellationToken.UnsafeRegister(static self => ((LongCall)self!).Cancel(), this);
        }

        public bool MustEnd => _owner.IsClosedTo(_call);

        public void MarkCanceledByDrain() => _call.IsCanceledByDrain = true;

#pragma warning disable CA2215 // The source has no timer, and can be cancelled after the call has ended.
        protected override void Dispose(bool disposing)
#pragma warning restore CA2215
        {
            lock (_owner._gate) _owner._longCalls.Remove(this);
            _link.Dispose();
            if (_call.IsCanceledByDrain) _call.CloseConnection(after: TimeSpan.Zero);
        }
    }
}
