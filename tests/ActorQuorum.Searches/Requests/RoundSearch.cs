using ActorQuorum.Actors;
using ActorQuorum.Actors.Routing;
using ActorQuorum.Commands;
using ActorQuorum.Configuration;
using ActorQuorum.Core.Raft.Turns;
using ActorQuorum.Platform;
using ActorQuorum.Platform.Threads;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.Requests;
using ActorQuorum.StateMachine.Operations;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.Tests.Actors;
using ActorQuorum.Tests.Replicas;
using ActorQuorum.Tests.Searches;

namespace ActorQuorum.Searches.Requests;

/// <summary>Bursts of commands leave a NodeActor once, in order and in lawful batches. A stop first answers every caller.</summary>
internal sealed class RoundSearch
{
    private readonly Random _random;
    private readonly ActorRig _rig = new();
    private readonly RecordedPeers _peers = new();
    private readonly RequestInbox _inbox = new();
    private readonly LimitOptions _limits;
    private readonly PendingRequests _pending;
    private readonly int _level;
    private readonly List<Call> _calls = [];
    private readonly List<Call> _unsent = [];
    private readonly List<long> _proposed = [];

    private RoundSearch(Random random)
    {
        _random = random;
        _level = random.Pick(FeatureLevel.PutBatches - 1, FeatureLevel.PutBatches, FeatureLevel.Current);
        _limits = new()
        {
            TurnMessages = random.Pick(3, 16, 1024), RoundCommands = random.Pick(7, 1024, 1024), BatchPuts = random.Pick(3, 256),
            RequestSizeBytes = random.Pick(4000, 1 << 20),
        };
        var node = TestReplica.Create(_peers, TestReplica.Options with { Limits = _limits }, seed: 1 << 20);
        node.Store.RaiseLevel(1, _level);
        node.View.State = node.Store.Publish(1, 1);
        node.View.Core = random.OneIn(2) ? new(Role.Leader, 1, node.Self, 1, 1, true) : new(Role.Follower, 1, new(2), 1, 1, true);
        _pending = new(node);
        _rig.Context.Node = _rig.Context.Start("node", () => new NodeActor(_rig.Context, node, _pending));
        Post(new ElectionTurn([], [], [], node.View.Core));
    }

    [SearchKind("requestrounds", seeds: 24)]
    public static void Run(ulong seed) => new RoundSearch(new((int)seed)).Execute();

    private void Execute()
    {
        for (var step = 0; step < 30; step++)
        {
            if (_random.OneIn(2)) EndRound();
            if (_random.OneIn(2)) _rig.Context.LogWrite.Begin(_rig.Context.Now);
            Submit();
            Collect();
            if (_unsent.Count > 0 && _random.OneIn(2)) Cancel(_random.Pick(_unsent));
            Collect();
        }

        Submit();
        Stop();
    }

    private void Post(object message) => _rig.Context.Node.Tell(message, null);

    private void Submit()
    {
        var sizeBytes = _random.Pick(10, 1900, 3000);
        for (var count = _random.Pick(1, 5, 40); count > 0; count--)
        {
            var key = $"{_calls.Count}";
            var command = _random.OneIn(20) ? StoredText.Delete(key) : StoredText.Put(key, new('v', _random.Next(sizeBytes)));
            var call = _random.OneIn(6)
                ? new Call(RequestKind.Query, StoredText.Get(key))
                : new(RequestKind.Command, command, _random.OneIn(20) ? 60 : 600);
            _calls.Add(call);
            if (!call.Request.IsQuery) _unsent.Add(call);
            if (_inbox.Add(call.Request)) Post(_inbox);
        }
    }

    private void Cancel(Call call)
    {
        _unsent.Remove(call);
        _calls.Remove(call);
        Post(new RequestCancelled(call.Request));
    }

    private void EndRound()
    {
        if (_random.OneIn(6))
        {
            // A round that takes long holds nothing back.
            _rig.Advance(2 * Round.SlowTime);
            Post(RoundEnded.Instance);
        }
        else if (_proposed.Count > 0)
        {
            var isPaused = _random.OneIn(2);
            var result = new CommandResult(0, null, 1000, default);
            _rig.Storage.Clear();
            Post(new StateApplied(null, [.. _proposed.Select(id => new EndedWait(id, WaitEnd.Applied, 1, result))], isPaused));
            _proposed.Clear();
            Collect();
            Assert.Equal(isPaused, _rig.Storage.Contains(ApplyMore.Instance));
        }
        else if (_rig.Context.LogWrite.End(_rig.Context.Now))
        {
            Post(RoundEnded.Instance);
        }

        Collect();
        Assert.Empty(_unsent);
    }

    private void Stop()
    {
        int? unanswered = null;
        Post(new StopNode(() => unanswered = _calls.Count(call => call.Outcome is null), ShutdownReason.Stop));
        Collect();
        Assert.Equal(0, unanswered);
        Submit();
        Collect();
        foreach (var call in _calls.Where(call => call.Outcome is not long))
            Assert.Equal(call.Request.IsQuery || _unsent.Contains(call) ? QuorumError.Stopped : QuorumError.OutcomeUnknown, call.Outcome);
        Assert.Equal(0, _pending.Count);
    }

    /// <summary>On a real node, the actor postpones some messages until its loop has ended a pass.</summary>
    private void RunOnLoop()
    {
        List<Exception> errors = [];
        EventLoop.Lend();
        new EventLoop(_rig.Context.Time, errors.Add).Execute(new Akka.Dispatch.ActionRunnable(() => _rig.Advance(TimeSpan.Zero)));
        EventLoop.EndLending();
        Assert.Empty(errors);
    }

    private void Collect()
    {
        if (_random.OneIn(2)) RunOnLoop();
        _rig.Advance(TimeSpan.Zero);
        Assert.Equal(0, _inbox.Count);
        var proposals = _rig.Election.SelectMany(message => (message as ElectionWork)?.Messages ?? [message]).OfType<Propose>();
        foreach (var propose in proposals.Where(propose => propose.RequestId > 0))
        {
            _proposed.Add(propose.RequestId);
            OnSent(propose.Payload);
        }

        _rig.Election.Clear();
        foreach (var message in _peers.Take().SelectMany(sent => RouterRig.Unpack(sent.Message)))
            if (message is Forward { Kind: RequestKind.Command } forward)
                OnSent(forward.Payload);
    }

    private void OnSent(ReadOnlyMemory<byte> numbered)
    {
        WriteEnvelope.Open(numbered, out var command);
        List<ReadOnlyMemory<byte>> commands = [command];
        if (Command.TryDecode(command, out var kind, out var body) && kind == CommandKind.PutBatch)
        {
            commands = [.. new PutBatch(body)];
            Assert.True(_level >= FeatureLevel.PutBatches && commands.TrueForAll(PutBatch.CanContain));
            Assert.InRange(commands.Count, 1, _limits.BatchPuts);
            Assert.InRange(body.Length, 1, Math.Min(_limits.RequestSizeBytes, PutBatch.MaxBytes));
            Assert.Single(_unsent.Take(commands.Count).DistinctBy(call => call.Request.Timeout));
        }

        foreach (var next in commands)
        {
            Assert.True(_unsent.Count > 0 && next.Span.SequenceEqual(_unsent[0].Request.Payload.Span), "a command left out of its turn");
            _unsent.RemoveAt(0);
        }
    }
}
