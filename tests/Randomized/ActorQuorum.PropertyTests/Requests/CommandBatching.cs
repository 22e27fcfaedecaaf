using ActorQuorum.Actors;
using ActorQuorum.Actors.Shared;
using ActorQuorum.Commands;
using ActorQuorum.Configuration;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Platform;
using ActorQuorum.Platform.Threads;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.Requests;
using ActorQuorum.StateMachine.Operations;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.Tests.Actors;
using ActorQuorum.Tests.Actors.Routing;
using ActorQuorum.Tests.Models;
using ActorQuorum.Tests.Replicas;

namespace ActorQuorum.PropertyTests.Requests;

/// <summary>
/// Bursts of commands must leave a NodeActor once, in order and in valid batches (group commit). A node that stops must first respond to
/// every caller.
/// </summary>
internal sealed class CommandBatching
{
    private readonly Random _random;
    private readonly ActorFixture _fixture = new();
    private readonly RecordedPeers _peers = new();
    private readonly RequestInbox _inbox = new();
    private readonly LimitOptions _limits;
    private readonly PendingRequests _pending;
    private readonly List<Call> _calls = [];
    private readonly List<Call> _unsent = [];
    private readonly List<long> _proposed = [];

    private CommandBatching(Random random)
    {
        _random = random;
        _limits = new()
        {
            TurnMessages = random.Pick(3, 16, 1024), GroupCommitCommands = random.Pick(7, 1024, 1024), BatchPuts = random.Pick(3, 256),
            RequestSizeBytes = random.Pick(4000, 1 << 20),
        };
        var node = TestReplica.Create(_peers, TestReplica.Options with { Limits = _limits }, seed: 1 << 20);
        node.Store.RaiseLevel(1, FeatureLevel.Current);
        node.StorageStatus.State = node.Store.Publish(1, 1);
        node.ElectionStatus.Core =
            random.OneIn(2) ? new(Role.Leader, 1, node.View.Self, 1, 1, true) : new(Role.Follower, 1, new(2), 1, 1, true);
        _pending = new(node.View, node.Options.Limits, node.Health, node.Memory, node.Metrics);
        _fixture.Context.Node = _fixture.Context.Start("node", () => new NodeActor(_fixture.Context, node, _pending));
        Post(new ElectionTurn([], [], [], node.View.Core));
    }

    [PropertyTest("command-batching", seeds: 24)]
    public static void Commands_leave_a_node_once_in_order_and_in_valid_batches(ulong seed) =>
        new CommandBatching(new((int)seed)).Execute();

    private void Execute()
    {
        for (var step = 0; step < 30; step++)
        {
            if (_random.OneIn(2)) EndRound();
            if (_random.OneIn(2)) _fixture.Context.LogWrite.Begin(_fixture.Context.Now);
            Submit();
            Collect();
            if (_unsent.Count > 0 && _random.OneIn(2)) Cancel(_random.Pick(_unsent));
            Collect();
        }

        Submit();
        Stop();
    }

    private void Post(object message) => _fixture.Context.Node.Tell(message, null);

    private void Submit()
    {
        var sizeBytes = _random.Pick(10, 1900, 3000);
        for (var count = _random.Pick(1, 5, 40); count > 0; count--)
        {
            var key = $"{_calls.Count}";
            var command = _random.OneIn(20) ? StringCommands.Delete(key) : StringCommands.Put(key, new('v', _random.Next(sizeBytes)));
            var call = _random.OneIn(6)
                ? new Call(RequestKind.Query, StringCommands.Get(key))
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
            _fixture.Advance(2 * GroupCommitGate.SlowTime);
            Post(LogWriteCompleted.Instance);
        }
        else if (_proposed.Count > 0)
        {
            var isPaused = _random.OneIn(2);
            var result = new CommandResult(0, null, 1000, default);
            _fixture.Storage.Clear();
            Post(new StateApplied(null, [.. _proposed.Select(id => new CompletedWait(id, WaitOutcome.Applied, 1, result))], isPaused));
            _proposed.Clear();
            Collect();
            Check.Equal(isPaused, _fixture.Storage.Contains(ApplyMore.Instance));
        }
        else if (_fixture.Context.LogWrite.End(_fixture.Context.Now))
        {
            Post(LogWriteCompleted.Instance);
        }

        Collect();
        _unsent.ShouldBeEmpty();
    }

    private void Stop()
    {
        int? unanswered = null;
        Post(new StopNode(() => unanswered = _calls.Count(call => call.Outcome is null), ShutdownReason.Stop));
        Collect();
        Check.Equal(0, unanswered);
        Submit();
        Collect();
        foreach (var call in _calls.Where(call => call.Outcome is not long))
            Check.Equal(call.Request.IsQuery || _unsent.Contains(call) ? QuorumError.Stopped : QuorumError.OutcomeUnknown, call.Outcome);
        Check.Equal(0, _pending.Count);
    }

    /// <summary>On a real node, the actor postpones some messages until its loop has ended a pass.</summary>
    private void RunOnLoop()
    {
        List<Exception> errors = [];
        EventLoop.Lend();
        new EventLoop(_fixture.Context.Time, errors.Add).Execute(new Akka.Dispatch.ActionRunnable(() => _fixture.Advance(TimeSpan.Zero)));
        EventLoop.EndLending();
        errors.ShouldBeEmpty();
    }

    private void Collect()
    {
        if (_random.OneIn(2)) RunOnLoop();
        _fixture.Advance(TimeSpan.Zero);
        Check.Equal(0, _inbox.Count);
        var proposals = _fixture.Election.SelectMany(message => (message as ElectionWork)?.Messages ?? [message]).OfType<Propose>();
        foreach (var propose in proposals.Where(propose => propose.RequestId > 0))
        {
            _proposed.Add(propose.RequestId);
            OnSent(propose.Payload);
        }

        _fixture.Election.Clear();
        foreach (var message in _peers.Take().SelectMany(sent => RouterFixture.Unpack(sent.Message)))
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
            Check.That(commands.TrueForAll(PutBatch.CanContain));
            Check.InRange(commands.Count, 1, _limits.BatchPuts);
            Check.InRange(body.Length, 1, Math.Min(_limits.RequestSizeBytes, PutBatch.MaxBytes));
            Assert.Single(_unsent.Take(commands.Count).DistinctBy(call => call.Request.Timeout));
        }

        foreach (var next in commands)
        {
            Check.That(
                _unsent.Count > 0 && next.Span.SequenceEqual(_unsent[0].Request.Payload.Span), "a command left out of its turn",
                (_unsent.Count, next.Length));
            _unsent.RemoveAt(0);
        }
    }
}
