using System.Threading.Channels;
using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.Node;
using ActorQuorum.Platform.ReadScheduling;
using ActorQuorum.Server.Calls;
using ActorQuorum.Server.Errors;
using ActorQuorum.StateMachine.Operations;
using ActorQuorum.StateMachine.Watches;
using ActorQuorum.Stores;
using Grpc.Core;

namespace ActorQuorum.Server.Watches;

/// <summary>
/// Serves the watches of one etcd Watch stream: creation, cancellation, events and progress notifications. One task queues the client's
/// requests, and a single sender task does all other work. The sender pulls changes from the store only as fast as the client reads them,
/// so no events are queued for a slow client.
/// </summary>
internal sealed class WatchStream(
    IQuorumNode node, WatchHub hub, WatchServiceOptions options, EventEncoder events, Func<KeyInterval, string?> getAccessError,
    TimeProvider time) : IDisposable
{
    private const int MaxQueuedRequests = 16;

    // A larger request takes all queue slots, which bounds the queue's memory.
    private const int SmallRequestBytes = 512;
    private const int MaxEndedIds = 128;

    // The measured memory overhead of one watch, excluding its key.
    private const int WatchBytes = 600;
    private static readonly byte[] s_lowestKey = [0];
    private static readonly TimeSpan s_maxLag = TimeSpan.FromSeconds(2);

    private readonly Dictionary<long, StreamWatch> _watches = [];

    /// <summary>
    /// The IDs of the watches that the server canceled most recently. As in etcd, a client that then cancels one of them still gets a
    /// response.
    /// </summary>
    private readonly List<long> _endedIds = [];

    /// <summary>
    /// The sender's work queue. It is bounded in effect, because requests are limited and each watch is queued at most once.
    /// </summary>
    private readonly Channel<Func<ValueTask>> _work = Channel.CreateUnbounded<Func<ValueTask>>(new() { SingleReader = true });
    private readonly SemaphoreSlim _requestSlots = new(MaxQueuedRequests);
    private WatchOutput _output = null!;
    private WatchDelivery _delivery = null!;
    private ITimer? _progressTimer;
    private long _nextId;
    private bool _isProgressRequested;

    /// <summary>
    /// The lowest revision that a progress response may report: the highest revision so far in any response or at any progress request.
    /// Clients resume their watches after the reported revision, so a lower one would cause duplicate events.
    /// </summary>
    private long _minProgress;

    /// <summary>Called before events are sent. A denial ends the watch, and any other exception ends the stream.</summary>
    public Action<StreamWatch>? CheckAccess { get; init; }

    /// <summary>The batches that all streams of the server share.</summary>
    public required SharedBatches Batches { get; init; }

    public Requester? Requester { get; init; }

    private long StoreRevision => hub.Source.History.Revision;

    /// <summary>Whether the node is a follower without watches, which learns of a commit only with the leader's next message.</summary>
    private bool MayLackCommitNotice => hub.Count == 0 && IServedNode.Of(node)?.View is { } view
        && view.Core.Role != Role.Leader && view.Core.LastIndex > view.State.AppliedIndex;

    /// <summary>
    /// Formats a cancel reason exactly as etcd does, because its Go client compares the whole text to decide whether to log in again.
    /// </summary>
    public static string ToReason(RpcException error) => $"rpc error: code = {error.StatusCode} desc = {error.Status.Detail}";

    /// <summary>Queues a request. Waits if the client is not reading the responses to earlier requests.</summary>
    public async Task EnqueueAsync(WatchRequest request, CancellationToken cancellationToken)
    {
        var slots = request.CalculateSize() > SmallRequestBytes ? MaxQueuedRequests : 1;
        for (var i = 0; i < slots; i++) await _requestSlots.WaitAsync(cancellationToken);

        // ActorQuorum's client pings with a deliberately invalid create request: a negative start revision and an empty range. The start
        // revision StrictPing also asks for a "no leader" error if this node lags behind the cluster.
        var isBehind = request.CreateRequest is { StartRevision: ReadProbe.StrictPing } ping && ping.Key == ping.RangeEnd
            && !await ReadProbe.IsUpToDateAsync(node, s_maxLag, time, cancellationToken);

        // Catch up first, so that a new watch neither begins before a completed write nor misses a granted permission.
        if (request.CreateRequest is { StartRevision: >= 0 } && MayLackCommitNotice)
            await ReadProbe.IsUpToDateAsync(node, s_maxLag, time, cancellationToken);
        _work.Writer.TryWrite(async () =>
        {
            _requestSlots.Release(slots);
            await (isBehind ? RejectAsync(EtcdErrors.NoLeader) : HandleAsync(request));
        });
    }

    public void Fail(Exception error) => _work.Writer.TryComplete(error);

    /// <summary>Runs the sender task, which sends responses and events until the stream ends.</summary>
    public async Task SendAsync(WatchOutput output, CancellationToken cancellationToken)
    {
        _output = output;
        var sender = new EventSender(output, events, hub.Reader, options, time, new(Requester, cancellationToken));
        _delivery = new(hub, Batches, sender, output, time, new(Requester, cancellationToken))
        {
            Header = Header, CheckAccess = CheckAccess,
        };

        // Send a last progress notification at shutdown, because an idle watch would otherwise resume at an old revision, which may have
        // been compacted.
        using var stopping = options.Stopping.Register(() => _work.Writer.TryWrite(() => SendProgressAsync(isLast: true)));
        while (await _work.Reader.WaitToReadAsync(cancellationToken))
        {
            while (_work.Reader.TryRead(out var work)) await work();
            if (_isProgressRequested) await SendStreamProgressAsync();
            await output.FlushAsync();
        }
    }

    public void Dispose()
    {
        _progressTimer?.Dispose();
        foreach (var watch in _watches.Values) Release(watch);
        _requestSlots.Dispose();
    }

    private ValueTask HandleAsync(WatchRequest request) => request.RequestUnionCase switch
    {
        WatchRequest.RequestUnionOneofCase.CreateRequest => CreateAsync(request.CreateRequest),
        WatchRequest.RequestUnionOneofCase.CancelRequest => CancelAsync(request.CancelRequest.WatchId),
        WatchRequest.RequestUnionOneofCase.ProgressRequest => RequestProgressAsync(),
        _ => ValueTask.CompletedTask,
    };

    private async ValueTask CreateAsync(WatchCreateRequest request)
    {
        KeyInterval keys = new(request.Key.IsEmpty ? s_lowestKey : request.Key.Memory, request.RangeEnd.Memory);
        var sizeBytes = WatchBytes + keys.Start.Length + keys.RangeEnd.Length + request.WaiterPrefix.Length;
        var reason = Validate(request, keys);
        if (reason is null && !options.WatchMemory.TryReserve(sizeBytes)) reason = ErrorTable.TooManyRequests.Detail;
        if (reason is not null)
        {
            await RejectAsync(reason);
            return;
        }

        var watch = new StreamWatch(request.WatchId == 0 ? AllocateId() : request.WatchId)
        {
            SizeBytes = sizeBytes,
            WantsPrevious = request.PrevKv,
            WantsProgress = request.ProgressNotify,
            WantsFragments = request.Fragment,
            IsLive = request.StartRevision == 0,
        };
        var watchOptions = new WatchOptions(keys)
        {
            SkipsPrevious = !request.PrevKv,
            SkipsPuts = request.Filters.Contains(WatchCreateRequest.Types.FilterType.Noput),
            SkipsCreates = request.Filters.Contains(WatchFilters.NoCreate),
            SkipsDeletes = request.Filters.Contains(WatchCreateRequest.Types.FilterType.Nodelete),
        };
        watch.Read = () => ReadAsync(watch);
        watch.Changes = hub.Open(
            watchOptions, request.StartRevision, () => _work.Writer.TryWrite(watch.Read), waiterPrefix: request.WaiterPrefix);
        _watches.Add(watch.Id, watch);
        if (watch.WantsProgress) StartProgressTimer();

        // The header's revision must not be later than the start of the watch, because a client that reconnects before the first
        // event resumes from that revision.
        var revision = request.StartRevision == 0 ? watch.Changes.NextRevision - 1 : StoreRevision;
        await _output.SendAsync(new(Header(revision), watch.Id) { IsCreated = true });
        _work.Writer.TryWrite(watch.Read);
    }

    private ValueTask RejectAsync(string reason) => _output.SendAsync(
        new(Header(StoreRevision), EncodedWatchResponse.NoWatch) { IsCreated = true, IsCanceled = true, CancelReason = reason });

    private string? Validate(WatchCreateRequest request, KeyInterval keys)
    {
        // A ping (see EnqueueAsync) gets "no leader" if the node has no leader or is an unhealthy follower. Otherwise the next line rejects
        // it as invalid, which is the normal reply to a ping.
        if (request.StartRevision < 0 && request.Key == request.RangeEnd && node.Status.IsCutOff) return EtcdErrors.NoLeader;
        if (request.StartRevision < 0) return Rejection.Compacted.Error;
        if (getAccessError(keys) is { } reason) return reason;
        if (_watches.Count >= options.MaxWatches) return ErrorTable.TooManyRequests.Detail;

        // A range with an explicit end is empty if its start is at or beyond that end.
        if (!keys.IsSingle && !keys.IsOpen && keys.IsBeyond(keys.Start.Span)) return "mvcc: watcher range is empty";
        return request.WatchId != 0 && _watches.ContainsKey(request.WatchId)
            ? "mvcc: duplicate watch ID provided on the WatchStream"
            : null;
    }

    private long AllocateId()
    {
        while (_watches.ContainsKey(_nextId)) _nextId++;
        return _nextId++;
    }

    private async ValueTask CancelAsync(long id)
    {
        if (_watches.TryGetValue(id, out var watch)) End(watch);
        else if (!_endedIds.Remove(id)) return;
        await _output.SendAsync(new(Header(StoreRevision), id) { IsCanceled = true });
    }

    private ValueTask EndAsync(StreamWatch watch, long compactRevision = 0, string reason = "")
    {
        End(watch);
        if (_endedIds.Count == MaxEndedIds) _endedIds.RemoveAt(0);
        _endedIds.Add(watch.Id);

        // As in etcd, this header has no revision.
        return _output.SendAsync(new(Header(0), watch.Id) { IsCanceled = true, CompactRevision = compactRevision, CancelReason = reason });
    }

    private void End(StreamWatch watch)
    {
        watch.IsClosed = true;
        _watches.Remove(watch.Id);
        Release(watch);
    }

    private void Release(StreamWatch watch)
    {
        watch.Changes.Dispose();
        watch.Hold?.Dispose();
        options.WatchMemory.Return(watch.SizeBytes);
    }

    /// <summary>Sends one batch of events. A watch with more events is queued again, so that it cannot starve other watches.</summary>
    private async ValueTask ReadAsync(StreamWatch watch)
    {
        if (watch.IsClosed) return;
        try
        {
            var state = await _delivery.SendNextAsync(watch);
            if (state == WatchState.Closed) throw new QuorumException(QuorumError.Stopped, "the node has stopped");
            if (state == WatchState.Compacted) await EndAsync(watch, watch.Changes.CompactedRevision);
            else if (state == WatchState.Behind || !watch.Changes.TryWait()) _work.Writer.TryWrite(watch.Read);
        }
        catch (RpcException denial) when (denial.StatusCode == StatusCode.PermissionDenied)
        {
            await EndAsync(watch, reason: ToReason(denial));
        }
        catch (QuorumException tooLarge) when (tooLarge.Error == QuorumError.TooLarge)
        {
            await EndAsync(watch, reason: $"actorquorum: {tooLarge.Message}");
        }
    }

    /// <summary>Starts the timer for progress notifications, unless it is already running.</summary>
    private void StartProgressTimer() => _progressTimer ??=
        time.CreateTimer(_ => _work.Writer.TryWrite(SendPeriodicProgressAsync), null, options.ProgressPeriod, Timeout.InfiniteTimeSpan);

    /// <summary>Runs on the sender task. The next period starts when the notifications have been sent.</summary>
    private async ValueTask SendPeriodicProgressAsync()
    {
        await SendProgressAsync(isLast: false);
        _progressTimer!.Change(options.ProgressPeriod, Timeout.InfiniteTimeSpan);
    }

    private async ValueTask SendProgressAsync(bool isLast)
    {
        foreach (var watch in _watches.Values.Where(watch => watch.WantsProgress).ToArray())
        {
            if ((watch.IsQuiet || isLast) && GetProgress(watch) is { } revision && revision >= _minProgress)
                await _output.SendAsync(new(Header(revision), watch.Id));
            watch.IsQuiet = true;
        }
    }

    private ValueTask RequestProgressAsync()
    {
        _minProgress = Math.Max(_minProgress, StoreRevision);
        return SendStreamProgressAsync();
    }

    /// <summary>
    /// Answers a progress request with a single response for all watches. If a watch is behind, the sender tries again when it has no
    /// other work. As in etcd, there is no response if a watch begins in the future.
    /// </summary>
    private async ValueTask SendStreamProgressAsync()
    {
        _isProgressRequested = false;
        var minRevision = long.MaxValue;
        foreach (var watch in _watches.Values)
        {
            if (GetProgress(watch) is not { } revision) return;
            minRevision = Math.Min(minRevision, revision);
        }

        // The slowest watch is still behind, so keep the request pending.
        if (minRevision < _minProgress) _isProgressRequested = true;
        else if (_watches.Count > 0) await _output.SendAsync(new(Header(minRevision), EncodedWatchResponse.NoWatch));
    }

    /// <summary>Returns the revision up to which all events were sent, or null if the watch begins in the future.</summary>
    private long? GetProgress(StreamWatch watch)
    {
        var revision = hub.GetProgress(watch.Changes) ?? Math.Min(watch.Changes.NextRevision - 1, StoreRevision);
        return watch.Changes.NextRevision - 1 <= revision ? revision : null;
    }

    private ResponseHeaderValue Header(long revision)
    {
        _minProgress = Math.Max(_minProgress, revision);
        return ResponseHeaderValue.Create(node.Status, revision);
    }
}
