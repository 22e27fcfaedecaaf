using System.Runtime.CompilerServices;
using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.Node;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.Scheduling;
using ActorQuorum.Stores;
using ActorQuorum.TestKit.Processes;
using Google.Protobuf;

namespace ActorQuorum.TestKit.Cluster.Programs;

/// <summary>Connects a program to the simulated nodes. Like a client, it uses one node until a request fails.</summary>
/// <param name="programs">The programs of the run.</param>
/// <param name="clock">The clock of the program's process.</param>
/// <param name="embeddedNode">The node in the program's process, or null. The program then uses no other node.</param>
/// <param name="cluster">The cluster, if it is not that of the programs.</param>
internal sealed class SimulatedGateway(
    ProgramHost programs, DriftingClock clock, SimulatedNode? embeddedNode = null, SimulatedCluster? cluster = null) : IStoreGateway
{
    private static readonly TimeSpan s_maxLatency = TimeSpan.FromMilliseconds(2);
    private static readonly TimeSpan s_maxSlowLatency = TimeSpan.FromMilliseconds(800);
    private static readonly TimeSpan s_connectionTimeout = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan s_maxRequestTime = TimeSpan.FromSeconds(6);
    private static readonly TimeSpan s_watchReconnectInterval = TimeSpan.FromSeconds(2);

    private readonly SimulatedCluster _cluster = cluster ?? programs.Cluster;
    private SimulatedNode? _node;

    public long Term { get; private set; }

    public ulong ClusterId => (embeddedNode ?? _cluster.Nodes[0]).ClusterId;

    /// <summary>Until this time, requests and responses are lost, and watches are silent.</summary>
    public TimeSpan CutUntil { get; set; }

    /// <summary>Until this time, requests and responses are delayed, and can overtake each other.</summary>
    public TimeSpan SlowUntil { get; set; }

    /// <summary>Whether a lost request fails only after the cut, as when a firewall drops packets.</summary>
    public bool HasSilentCuts { get; init; }

    /// <summary>Set for a user's program, which also avoids the nodes that a real client would leave.</summary>
    public ProgramReach? Reach { get; init; }

    private TimeSpan Silence => HasSilentCuts && IsCut ? CutUntil - _cluster.Now : TimeSpan.Zero;

    private bool IsCut => _cluster.Now < CutUntil;

    public async Task<CommandResult> ProposeAsync(ReadOnlyMemory<byte> command, CancellationToken cancellationToken)
    {
        if (!programs.HasOlderRelease || !Command.TryDecode(command, out var kind, out var request) || kind != CommandKind.DeleteRange)
            return await SendAsync(RequestKind.Command, Consistency.Linearizable, command, cancellationToken).AnyContext();

        // Every real release can delete keys, but the older of the SimulatedReleases needs a transaction for that.
        var delete = new RequestOp { RequestDeleteRange = DeleteRangeRequest.Parser.ParseFrom(request.Span) };
        var result = await ProposeAsync(Command.Encode(CommandKind.Txn, new TxnRequest { Success = { delete } }), cancellationToken);
        return result.IsSuccess
            ? result with { Payload = TxnResponse.Parser.ParseFrom(result.Payload.Span).Responses[0].ResponseDeleteRange.ToByteArray() }
            : result;
    }

    public Task<CommandResult> QueryAsync(ReadOnlyMemory<byte> query, Consistency consistency, CancellationToken cancellationToken) =>
        SendAsync(Command.IsForLeader(query) ? RequestKind.Lease : RequestKind.Query, consistency, query, cancellationToken);

    public IAsyncEnumerable<StoreChanges> WatchAsync(KeyInterval keys, long fromRevision, CancellationToken cancellationToken) =>
        WatchAsync(keys, fromRevision, WatchKind.Ordinary, cancellationToken);

    public IAsyncEnumerable<StoreChanges> WatchAsync(
        KeyInterval keys, long fromRevision, WatchKind kind, CancellationToken cancellationToken) =>
        FollowAsync(keys, fromRevision == 0 ? _cluster.LatestRevision + 1 : fromRevision, kind, cancellationToken);

    /// <summary>Reconnects regularly, because a node that has crashed does not end its watches.</summary>
    private async IAsyncEnumerable<StoreChanges> FollowAsync(
        KeyInterval keys, long fromRevision, WatchKind kind, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        while (true)
        {
            using var timeout = new CancellationTokenSource(s_watchReconnectInterval, clock);
            using var connection = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, timeout.Token);
            if (Connect() is { } node)
            {
                var changes = StoreWatch.ReadAsync(node.Watches, keys, fromRevision, now: 0, connection.Token);
                await using var watch = changes.GetAsyncEnumerator(connection.Token);
                while (await TryMoveNextAsync(watch).AnyContext() && Reaches(node))
                {
                    fromRevision = watch.Current.Revision + 1;
                    yield return watch.Current;
                }
            }

            await Task.Delay(Timeout.InfiniteTimeSpan, clock, connection.Token).AnyContext(ConfigureAwaitOptions.SuppressThrowing);
            cancellationToken.ThrowIfCancellationRequested();

            // A real client asks the node to end a watch without a leader, so it does not stay with a removed member.
            if (_node is { IsRunning: true, Actors.View.Core.Leader.IsNone: true }) _node = null;
            if (kind == WatchKind.Unbroken && Reach is not null && (_node is null || !Reaches(_node) || !_cluster.ReachesMajority(_node)))
                throw new QuorumException(QuorumError.NoLeader, "the watch was interrupted");
        }
    }

    private static async Task<bool> TryMoveNextAsync(IAsyncEnumerator<StoreChanges> watch)
    {
        var next = watch.MoveNextAsync().AsTask();
        await ((Task)next).AnyContext(ConfigureAwaitOptions.SuppressThrowing);

        // A damaged value, or the crash of a node with value files, ends the connection.
        var hasEnded = next.Exception?.InnerException is QuorumException { Error: QuorumError.Refused or QuorumError.Stopped };
        return !next.IsCanceled && !hasEnded && await next;
    }

    private bool Reaches(SimulatedNode node) => !IsCut && Reach?.Includes(node) != false;

    private bool CanConnect(SimulatedNode? node) => node is { IsRunning: true } && Reach?.Prefers(node, _cluster) != false;

    /// <summary>Ends a request at its deadline, or when another node has become the better one.</summary>
    private void Supervise(SimulatedNode? node, TimeSpan deadline, Task response, Action giveUp) =>
        _cluster.Simulation.After(s_connectionTimeout, () =>
        {
            if (response.IsCompleted) return;
            if (_cluster.Now < deadline && CanConnect(node)) Supervise(node, deadline, response, giveUp);
            else giveUp();
        });

    private SimulatedNode? Connect()
    {
        if (embeddedNode is not null) return embeddedNode;
        if (!CanConnect(_node))
        {
            var running = _cluster.Nodes.Where(CanConnect).ToArray();
            _node = running.Length == 0 ? null : running[programs.Random.Below(running.Length)];
        }

        return _node;
    }

    private async Task<CommandResult> SendAsync(
        RequestKind kind, Consistency consistency, ReadOnlyMemory<byte> payload, CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        if (!programs.Thread.CheckCurrent()) programs.ThrowIfLeft();
        var response = new TaskCompletionSource<CommandResult>(TaskCreationOptions.RunContinuationsAsynchronously);
        var node = Connect();
        if (Reach is not null) Supervise(node, _cluster.Now + s_maxRequestTime, response.Task, () => LoseConnection(kind, response));
        Transmit(() =>
        {
            if (node is not { IsRunning: true } || !Reaches(node) || (embeddedNode is not null && clock.Process!.IsStopped))
            {
                LoseConnection(kind, response);
                return;
            }

            var request = _cluster.Send(node, kind, consistency, payload);
            request.Completed = () => Transmit(() => Respond(kind, node, request, response));
        });
        using (cancellationToken.UnsafeRegister(_ => Cancel(response, cancellationToken), null)) return await response.Task.AnyContext();
    }

    private void Cancel(TaskCompletionSource<CommandResult> response, CancellationToken cancellationToken)
    {
        if (response.TrySetCanceled(cancellationToken)) _node = null;
    }

    private void Respond(RequestKind kind, SimulatedNode node, SimulatedRequest request, TaskCompletionSource<CommandResult> response)
    {
        if (!Reaches(node))
        {
            LoseConnection(kind, response);
        }
        else if (request.Result is { } result)
        {
            if (node.IsRunning) Term = Math.Max(Term, node.Term);
            _cluster.Simulation.Trace.Mix((ulong)result.Revision);
            response.TrySetResult(result);
        }
        else
        {
            // A read has no effect, so its outcome is never unknown.
            var isUnanswered = request.Error == QuorumError.OutcomeUnknown && kind != RequestKind.Command;
            Fail(response, isUnanswered ? QuorumError.TimedOut : request.Error!.Value, request.Message!);
        }
    }

    private void LoseConnection(RequestKind kind, TaskCompletionSource<CommandResult> response) => _cluster.Simulation.After(
        Silence + programs.Random.Between(TimeSpan.Zero, s_connectionTimeout),
        () => Fail(response, kind == RequestKind.Command ? QuorumError.OutcomeUnknown : QuorumError.TimedOut, "the connection was lost"));

    private void Fail(TaskCompletionSource<CommandResult> response, QuorumError error, string message)
    {
        if (response.TrySetException(new QuorumException(error, message))) _node = null;
    }

    private void Transmit(Action arrive) => _cluster.Simulation.After(
        programs.Random.Between(TimeSpan.Zero, _cluster.Now < SlowUntil ? s_maxSlowLatency : s_maxLatency), arrive);
}
