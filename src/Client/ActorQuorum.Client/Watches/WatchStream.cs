using System.Diagnostics;
using ActorQuorum.Client.Calls;
using ActorQuorum.Client.Sessions;
using ActorQuorum.Client.Transport;
using ActorQuorum.Etcd;
using ActorQuorum.Scheduling;
using ActorQuorum.Stores;
using Grpc.Core;

namespace ActorQuorum.Client.Watches;

/// <summary>
/// Multiplexes many watches on one of etcd's gRPC watch streams, and resumes each from its next revision on another node when the stream
/// breaks or its node falls silent.
/// </summary>
/// <remarks>
/// <para>Responses are read immediately into each watch's buffer, so that a slow reader does not block the others. When a buffer is full,
/// that watch is cancelled at the node, and created again once its reader has caught up.</para>
/// <para>A stream's authentication token is fixed when it opens. When the node no longer accepts the token, the stream is split off: it
/// keeps its existing watches, and a successor stream gets the new ones. The stream for locks also passes all its watches to a successor
/// when the session finds a new leader, because a follower learns of a release one message later than the leader does.</para>
/// <para>Callers of the public methods must hold the lock of the <see cref="WatchBuffers"/>.</para>
/// </remarks>
internal sealed class WatchStream(Session session, WatchBuffers buffers, WatchKind kind, TimeSpan reconnectTimeout)
{
    /// <summary>The most create requests that may await the node's response at once.</summary>
    private const int MaxUnconfirmed = 1024;

    /// <summary>
    /// The most split-off streams that a client may have. Beyond this limit, a stream with an expired token reconnects with all its watches
    /// instead.
    /// </summary>
    private const int MaxSplitOffStreams = 64;

    private static readonly WriteOptions s_bufferedWrite = new(WriteFlags.BufferHint);

    private readonly HashSet<SharedWatch> _watches = [];

    /// <summary>The leader that a stream for locks tries first. If the stream fails there, it does not move back.</summary>
    private readonly Endpoint? _leaderAtStart = session.Leader;

    // The following fields describe the current connection.
    private readonly NodeWatches _nodeWatches = new();
    private readonly Queue<SharedWatch> _toCreate = new();
    private readonly Queue<long> _toCancel = new();

    private readonly ChangeSignal _hasRequests = new();
    private readonly ChangeSignal _hasCaughtUp = new();
    private readonly WatchHeartbeat _heartbeat = new(kind);
    private bool _isRunning;

    /// <summary>
    /// The watch whose reader must catch up before the stream reads on, or null. Only a watch that allows fragments (one revision split
    /// over several responses) blocks the stream, because it cannot be paused in the middle of a revision.
    /// </summary>
    private SharedWatch? _blockingWatch;

    /// <summary>Whether the stream accepts no new watches, and therefore closes with its last one.</summary>
    private bool _isSplitOff;

    /// <summary>The stream that gets the new watches once this one is split off.</summary>
    private WatchStream? _successor;

    /// <summary>The last stream in the chain of successors, which may be this one.</summary>
    public WatchStream Newest => _successor is null ? this : _successor = _successor.Newest;

    public void Add(SharedWatch watch)
    {
        watch.Stream = this;
        _watches.Add(watch);
        if (!watch.IsPaused) Resume(watch);
        if (_isRunning) return;
        _isRunning = true;
        _ = Scheduler.Run(RunAsync);
    }

    /// <summary>Called when a watch's reader has consumed all buffered responses. Resumes the watch if it was paused.</summary>
    public void OnCaughtUp(SharedWatch watch)
    {
        StopAwaiting(watch);
        if (watch.IsPaused) Resume(watch);
    }

    public void Remove(SharedWatch watch)
    {
        _watches.Remove(watch);
        StopAwaiting(watch);
        CancelAtNode(watch);
    }

    private void StopAwaiting(SharedWatch watch)
    {
        if (_blockingWatch != watch) return;
        _blockingWatch = null;
        _hasCaughtUp.Set();
    }

    private void Resume(SharedWatch watch)
    {
        watch.IsPaused = false;
        if (_successor is null)
        {
            _toCreate.Enqueue(watch);
            _hasRequests.Set();
            return;
        }

        Remove(watch);
        Newest.Add(watch);
    }

    private void CancelAtNode(SharedWatch watch)
    {
        if (_nodeWatches.Remove(watch)) _toCancel.Enqueue(watch.Id);
        watch.Id = 0;
        _hasRequests.Set();
    }

    private void Fail(SharedWatch watch, Exception failure)
    {
        Remove(watch);
        watch.Fail(failure);
    }

    /// <summary>Fails a watch whose cluster was replaced or rolled back, because its revisions mean nothing in the new history.</summary>
    private bool FailIfReplaced(SharedWatch watch)
    {
        if (!watch.Epoch.HasEnded) return false;
        Fail(watch, ClusterEpoch.CreateError(watch.NextRevision));
        return true;
    }

    private void FailAll(Func<SharedWatch, Exception> createFailure)
    {
        foreach (var watch in _watches.ToList()) Fail(watch, createFailure(watch));
    }

    private async Task RunAsync()
    {
        Activity.Current = null;
        try
        {
            // The heartbeat detects a silent node, so the stream needs no probes.
            var rules = new CallRules(RetryMode.Stream, Deadline.After(reconnectTimeout))
            {
                SkipsProbes = true, AdmitsItself = true, First = kind == WatchKind.Lock ? _leaderAtStart : null,
            };
            await session.Runner.StreamAsync(AttemptAsync, rules, Scheduler.Time, CancellationToken.None).AnyContext();
        }
        catch (CallFailedException outage)
        {
            lock (buffers.Gate)
            {
                FailAll(watch => WatchErrors.NotResumed(watch.NextRevision, outage));
                Stop();
            }
        }
    }

    /// <summary>Runs the stream on one endpoint. Returns only when no watch is left, and otherwise throws to request a retry.</summary>
    private async Task<bool> AttemptAsync(StreamAttempt attempt)
    {
        var serving = ServeAsync(attempt);
        await serving.AnyContext(ConfigureAwaitOptions.SuppressThrowing);
        var error = serving.Exception?.InnerException;
        lock (buffers.Gate)
        {
            var wasSilent = _heartbeat.IsSilent;
            HandleEnd(attempt.Endpoint, error);
            if (_watches.Count > 0)
                throw wasSilent ? WatchErrors.Silent(attempt.Endpoint) : WatchErrors.Interrupted(attempt.Endpoint, error);
            Stop();
            return true;
        }
    }

    private void Stop()
    {
        _isRunning = false;
        if (_isSplitOff) buffers.SplitOffStreams--;
    }

    /// <summary>Reads responses until the connection fails or is no longer needed.</summary>
    private async Task ServeAsync(StreamAttempt attempt)
    {
        await session.AdmitAsync(attempt.Endpoint, new(RetryMode.Stream, default), CancellationToken.None).AnyContext();

        // The floor is the highest revision seen so far, for detecting a rollback. Its epoch ends when the client's cluster (its "home") is
        // replaced or rolled back, which also ends this connection.
        var floor = session.Rollbacks.GetFloor();
        var epoch = floor.Epoch;
        var channel = attempt.UseWatchLink();
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(epoch.Ended);
        using var call = channel.Calls.AsyncDuplexStreamingCall(
            EtcdMethods.Watch, null, new CallOptions(WatchProtocol.RequireLeader, cancellationToken: ended.Token));
        var sending = SendAsync(call.RequestStream, ended);
        var ticking = TickAsync(attempt.Endpoint, channel, ended);
        try
        {
            while (await call.ResponseStream.MoveNext(CancellationToken.None).AnyContext())
            {
                if (epoch.HasEnded) return;
                if (session.Home.IsForeign(call.ResponseStream.Current.Header?.ClusterId)) throw Endpoint.OtherCluster();
                session.OnClusterResponse();
                session.Rollbacks.OnResponse(floor, call.ResponseStream.Current.Header?.Revision ?? 0);
                attempt.OnProgress();
                lock (buffers.Gate)
                    if (!TryHandle(attempt.Endpoint, call.ResponseStream.Current))
                        return;
                while (Volatile.Read(ref _blockingWatch) is not null) await _hasCaughtUp.WaitAsync(ended.Token).AnyContext();
            }
        }
        finally
        {
            await ended.SignalAsync().AnyContext();

            // A write fails only if the stream has failed, and the read reports that.
            await Task.WhenAll(sending, ticking).AnyContext(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <summary>
    /// Drives the heartbeat, and ends the stream if its node is silent while it has watches, or if its address is removed from the
    /// settings.
    /// </summary>
    private async Task TickAsync(Endpoint endpoint, IChannel channel, CancellationTokenSource ended)
    {
        for (var isSilent = false; !isSilent && !endpoint.IsRetired;)
        {
            await Task.Delay(WatchHeartbeat.Period, Scheduler.Time, ended.Token).AnyContext();
            lock (buffers.Gate)
            {
                if (_watches.Count == 0 || _blockingWatch is not null) continue;
                _heartbeat.OnTick(channel.ReceivedBytes, buffers.EventResponses);
                _hasRequests.Set();
                isSilent = _heartbeat.IsSilent;
                if (kind == WatchKind.Lock) MoveToLeader(endpoint);
            }
        }

        await ended.SignalAsync().AnyContext();
    }

    private async Task SendAsync(IClientStreamWriter<WatchRequest> requests, CancellationTokenSource ended)
    {
        while (TakeRequests() is { } batch)
        {
            for (var i = 0; i < batch.Count; i++)
            {
                requests.WriteOptions = i < batch.Count - 1 ? s_bufferedWrite : null;
                await requests.WriteAsync(batch[i], CancellationToken.None).AnyContext();
            }

            if (batch.Count == 0) await _hasRequests.WaitAsync(ended.Token).AnyContext();
        }

        await ended.SignalAsync().AnyContext();
    }

    /// <summary>Returns the requests to send next, or null if the stream is no longer needed.</summary>
    private List<WatchRequest>? TakeRequests()
    {
        lock (buffers.Gate)
        {
            if (_isSplitOff && _watches.Count == 0) return null;
            List<WatchRequest> batch = [];
            if (_heartbeat.TryBeginPing()) batch.Add(_nodeWatches.Ping(kind));
            if (_heartbeat.TryAskForProgress()) batch.Add(new() { ProgressRequest = new() });
            while (batch.Count < MaxUnconfirmed && _toCancel.TryDequeue(out var id))
                batch.Add(new() { CancelRequest = new() { WatchId = id } });
            while (_nodeWatches.Unconfirmed < MaxUnconfirmed && _toCreate.TryDequeue(out var watch))
                if (_watches.Contains(watch) && !FailIfReplaced(watch))
                    batch.Add(_nodeWatches.Create(watch));
            return batch;
        }
    }

    /// <summary>Dispatches a response to its watch. Returns false if the connection must end.</summary>
    private bool TryHandle(Endpoint endpoint, WatchResponse response)
    {
        var id = _nodeWatches.OnResponse(response);
        if (id == NodeWatches.PingId && EtcdErrors.Read(response.CancelReason) == ErrorCode.NoLeader)
        {
            _heartbeat.OnPongWithoutLeader();
            return true;
        }

        // A server that assigns its own IDs would deliver each watch's events to another watch.
        if (response is { Created: true, Canceled: false } && id != NodeWatches.PingId && response.WatchId != id)
        {
            FailAll(_ => WatchErrors.IgnoresIds(endpoint));
            return false;
        }

        _heartbeat.OnResponse(isPong: id == NodeWatches.PingId);
        if (response.Events.Count > 0) buffers.EventResponses++;

        // Wake the sender once half of the create requests are confirmed, so that it sends more.
        if (response.Created && _nodeWatches.Unconfirmed == MaxUnconfirmed / 2) _hasRequests.Set();

        // Request progress notifications only from a cluster that is known to send them in order with the events.
        if (id == NodeWatches.PingId && session.Home.Current is { ReportsProgress: true }) _heartbeat.OnPong(response.Header.Revision);
        if (_nodeWatches.Find(id) is not { } watch) return true;
        if (response.Canceled)
        {
            var reason = WatchProtocol.GetCancelReason(response);
            if (!watch.HasRetriedLogin && endpoint.Login is { } login && EtcdErrors.NeedsLogin(reason))
            {
                if (_successor is null) login.ResetIfRejected(reason);
                return TryMoveToNewLogin(watch);
            }

            Fail(watch, response.CompactRevision > 0
                ? WatchProtocol.Compacted(watch.NextRevision, response)
                : WatchErrors.Rejected(endpoint, watch, reason, cause: null));
        }
        else if (response.Created)
        {
            watch.HasRetriedLogin = false;
            _heartbeat.OnWatchCreated();
        }
        else if (response.Events.Count == 0 || watch.TryAdd(response, buffers))
        {
            // Never move backwards, because etcd can report progress for a revision before the last event.
            watch.NextRevision = Math.Max(watch.NextRevision, WatchProtocol.GetNextRevision(response));
            if (watch.HasUnread && watch.Details.HasFlag(WatchDetails.Fragments)) _blockingWatch = watch;
        }
        else
        {
            watch.IsPaused = true;
            CancelAtNode(watch);
        }

        return true;
    }

    /// <summary>
    /// Moves a watch to a successor stream with a new token. The existing watches can stay, because the node checks the token only when it
    /// creates a watch.
    /// </summary>
    private bool TryMoveToNewLogin(SharedWatch watch)
    {
        watch.HasRetriedLogin = true;
        if (_successor is null && !TryCreateSuccessor()) return false;
        Resume(watch);
        return true;
    }

    private void MoveToLeader(Endpoint current)
    {
        if (session.Leader is not { } leader || leader == current || leader == _leaderAtStart || !TryCreateSuccessor()) return;
        foreach (var watch in _watches.Where(watch => !watch.IsPaused).ToList()) Resume(watch);
    }

    private bool TryCreateSuccessor()
    {
        if (_isSplitOff || buffers.SplitOffStreams >= MaxSplitOffStreams) return false;
        SplitOff();
        _successor = new(session, buffers, kind, reconnectTimeout);
        return true;
    }

    private void SplitOff()
    {
        _isSplitOff = true;
        buffers.SplitOffStreams++;
    }

    /// <summary>Fails the watches that cannot resume, and prepares the others for the next connection.</summary>
    private void HandleEnd(Endpoint endpoint, Exception? error)
    {
        _blockingWatch = null;
        _nodeWatches.Clear();
        _heartbeat.OnEnded();
        if (error is ObjectDisposedException)
        {
            FailAll(_ => new ObjectDisposedException(nameof(QuorumClient)));
        }
        else if (error is RpcException ended && WatchProtocol.FindPermanentRejection(endpoint, ended) is { } rejection)
        {
            if (ended.StatusCode == StatusCode.DataLoss && _watches.Count > 1) Bisect();
            else FailAll(watch => WatchErrors.Rejected(endpoint, watch, rejection.Message, rejection));
        }

        else if (kind == WatchKind.FailFast)
        {
            // A fail-fast watch does not resume, because its reader must learn that it may have fallen behind.
            FailAll(_ => new QuorumException(QuorumError.NoLeader, $"the watch at {endpoint.Address} was interrupted", error));
        }

        _toCancel.Clear();
        _toCreate.Clear();
        foreach (var watch in _watches.Where(watch => !watch.IsPaused)) _toCreate.Enqueue(watch);
    }

    /// <summary>
    /// Moves half of the watches to a new stream. A value that the node cannot read (DataLoss) ends the stream without saying which watch
    /// it affects, so repeated bisection isolates that watch.
    /// </summary>
    private void Bisect()
    {
        var other = new WatchStream(session, buffers, kind, reconnectTimeout);
        other.SplitOff();
        foreach (var watch in _watches.Take(_watches.Count / 2).ToList())
        {
            _watches.Remove(watch);
            other.Add(watch);
        }
    }
}
