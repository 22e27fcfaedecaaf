using ActorQuorum.Actors.Routing;
using ActorQuorum.Configuration;
using ActorQuorum.Platform;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.Requests;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.Tests.Actors;
using ActorQuorum.Tests.Replicas;
using ActorQuorum.Tests.Searches;

namespace ActorQuorum.Searches.Requests;

/// <summary>Commands wait for a round and form batches exactly as docs/internals/architecture.md says.</summary>
internal sealed class GatheringSearch
{
    private readonly Random _random;
    private readonly ActorRig _rig;
    private readonly LimitOptions _limits;
    private readonly PendingRequests _pending;
    private readonly NextRound _next;
    private readonly MemberId _leader;
    private readonly bool _isLeading;
    private readonly List<Request> _waiting = [];
    private readonly List<Request> _routed = [];
    private (TimeSpan At, long LastId)? _round;
    private long _lastId;
    private bool _wasSlow;
    private bool _hasOverlapped;

    private GatheringSearch(ulong seed)
    {
        _random = new((int)seed);
        _rig = new();
        _limits = new() { RoundCommands = _random.Pick(40, 1024), BatchPuts = _random.Pick(4, 256), PendingRequests = 20 };
        var node = TestReplica.Create(new RecordedPeers(), TestReplica.Options with { Limits = _limits });
        node.Store.RaiseLevel(1, FeatureLevel.Current);
        node.View.State = node.Store.Publish(1, 1);
        _leader = new(seed % 3);
        _isLeading = _leader == node.Self;
        _pending = new(node);
        _next = new(_rig.Context, node, _pending, Route);
    }

    private bool IsRoundSlow => _rig.Context.Now - _round?.At >= TimeSpan.FromMilliseconds(10);

    [SearchKind("gatherings", seeds: 12)]
    public static void Run(ulong seed)
    {
        var search = new GatheringSearch(seed);
        for (var turn = 0; turn < 300; turn++) search.RunTurn();
    }

    private void Route(Request request)
    {
        _routed.Add(request);
        _lastId = request.Id;
        if (_isLeading) _next.OnProposed(request.Id);
    }

    private void RunTurn()
    {
        _lastId = 0;
        _rig.Advance(TimeSpan.FromMilliseconds(_random.OneIn(12) ? 10 : 0.5));
        _rig.Context.IsQuorumFar = _random.OneIn(10);
        _next.OnEnded(requestId: -1);
        if (_round is not null && _random.OneIn(5)) EndRound();
        for (var left = _random.Pick(0, 1, 3, 20); left > 0; left--) Add();

        var waits = !_leader.IsNone && _round is not null && !_wasSlow && !IsRoundSlow;
        if (_isLeading && (_rig.Context.IsQuorumFar || _waiting is [.., { Processor: not null }])) waits = false;
        var overlaps = waits && _isLeading && !_hasOverlapped && _waiting.Count >= 24;
        _hasOverlapped |= overlaps;
        Expect(leaves: !waits || overlaps, () => _next.EndTurn(_leader));
        if (_isLeading ? _lastId == 0 : _random.OneIn(2)) return;

        _round ??= (_rig.Context.Now, _lastId);
        if (!_isLeading) _rig.Context.LogWrite.Begin(_rig.Context.Now);
    }

    private void EndRound()
    {
        if (_isLeading) _next.OnEnded(_round!.Value.LastId);
        else Assert.True(_rig.Context.LogWrite.End(_rig.Context.Now) || _waiting.Count == 0, "nothing wakes the waiting commands");
        _wasSlow = IsRoundSlow;
        _round = null;
        _hasOverlapped = false;
        foreach (var request in _pending.All()) _pending.Remove(request);
    }

    private void Add()
    {
        var call = new Call(RequestKind.Command, StoredText.Put("key", new('v', _random.OneIn(60) ? 70_000 : 1)));
        var request = new Request(RequestKind.Command, Consistency.Linearizable, call.Request.Payload, call.Request.Timeout, call)
        {
            IsForwarded = _random.OneIn(5), Processor = _random.OneIn(15) ? "count" : null,
        };
        _waiting.Add(request);
        var isFull = _waiting.Count == _limits.RoundCommands || _waiting.Sum(next => next.Payload.Length) >= 128 << 10;
        Expect(leaves: isFull, () => _next.Add(request));
    }

    private void Expect(bool leaves, Action act)
    {
        var mostPuts = _pending.IsFull ? 1 : _limits.BatchPuts;
        _routed.Clear();
        act();
        if (!leaves)
        {
            Assert.Empty(_routed);
            return;
        }

        // Only a large put of this node's own callers ends a series.
        var series = 0;
        var sizes = _waiting.Where(put => !put.IsForwarded).GroupBy(put => put.Payload.Length > 2048 ? -++series : series)
            .SelectMany(puts => puts.Chunk(mostPuts)).Select(batch => batch.Length).ToList();
        Assert.Equal(sizes, _routed.Where(request => !request.IsForwarded).Select(request => request.OwnCommands));
        Assert.True(_waiting.Where(put => put.IsForwarded).SequenceEqual(_routed.Where(request => request.IsForwarded)));
        _waiting.Clear();
    }
}
