using System.Collections.Immutable;
using ActorQuorum.Actors;
using ActorQuorum.Actors.Shared;
using ActorQuorum.BackgroundTasks;
using ActorQuorum.Commands;
using ActorQuorum.Core.Raft.Members;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Platform;
using ActorQuorum.Processors;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.Replicas;
using ActorQuorum.Requests;
using ActorQuorum.StateMachine;
using ActorQuorum.StateMachine.Leases;
using ActorQuorum.StateMachine.Processors;
using ActorQuorum.StateMachine.Views;
using ActorQuorum.Tests.Replicas;
using Akka.Actor;

namespace ActorQuorum.Tests.Actors.Routing;

/// <summary>Runs a NodeActor in isolation. Its messages to other actors and members are recorded.</summary>
internal sealed class NodeFixture
{
    public const long MaxPending = 3;
    public const long MaxPendingBytes = 1000;

    private readonly ActorFixture _fixture = new();
    private readonly IActorRef _actor;

    public NodeFixture(params string[] processors)
        : this(seed: 0, processors)
    {
    }

    public NodeFixture(ulong seed, params string[] processors)
        : this(seed, memory: null, processors)
    {
    }

    public NodeFixture(ulong seed, MemoryBudget? memory, params string[] processors)
        : this(FeatureLevel.Current, seed, memory, processors)
    {
    }

    public NodeFixture(int level, ulong seed = 0, MemoryBudget? memory = null, params string[] processors)
    {
        var store = new KeyValueStore(processors: new(
            processors.Select(name => KeyValuePair.Create<string, ProcessorHandler>(name, (_, _) => default))));
        store.RaiseLevel(1, level);
        var options = TestReplica.Options with
        {
            Election = new() { Timeout = SilenceTimeout },
            Log = new() { OvershootBytes = processors.Length == 0 ? 1000 : null },
            Limits = new() { PendingRequests = (int)MaxPending, PendingSizeBytes = MaxPendingBytes, TurnMessages = 8 },
        };
        Node = TestReplica.Create(Peers, options, store, seed, memory: memory);
        Pending = new(Node.View, Node.Options.Limits, Node.Health, Node.Memory, Node.Metrics) { MemberCount = 1 };
        _actor = _fixture.Context.Start("node", () => new NodeActor(_fixture.Context, Node, Pending));
    }

    /// <summary>The time after which a silent member counts as unreachable.</summary>
    public static TimeSpan SilenceTimeout { get; } = TimeSpan.FromMilliseconds(300);

    public static MemberId Self { get; } = new(1);

    public static MemberId Other { get; } = new(2);

    public long Term { get; set; } = 1;

    public PendingRequests Pending { get; }

    public ActorHost Context => _fixture.Context;

    public Replica Node { get; }

    public RecordedPeers Peers { get; } = new();

    public IReadOnlyList<object> Election => _fixture.Election;

    public IReadOnlyList<object> Storage => _fixture.Storage;

    /// <summary>Returns the ids of the commands that were proposed to the core since the last call.</summary>
    public long[] TakeProposalIds() => [.. TakeInputs<Propose>().Select(propose => propose.RequestId)];

    /// <summary>Returns the ids of the reads that were sent to the core since the last call.</summary>
    public long[] TakeReadIds() => [.. TakeInputs<Read>().Select(read => read.RequestId)];

    /// <summary>Returns the indexes that requests and background tasks wait for.</summary>
    public long[] AwaitedIndexes => [.. Storage.OfType<AwaitIndexes>().SelectMany(waits => waits.Waits).Select(wait => wait.Index)];

    /// <summary>Publishes the state at an index, and ends the waits up to it, as the StorageActor does.</summary>
    public void Apply(long index, LeaseChanges? leases = null)
    {
        Node.StorageStatus.State = Node.Store.Publish(index, 1);
        var waits = Storage.OfType<AwaitIndexes>().SelectMany(message => message.Waits).ToLookup(wait => wait.Index <= index);
        _fixture.Storage.Clear();
        if (waits[false].Any()) _fixture.Storage.Add(new AwaitIndexes([.. waits[false]]));
        Tell(new StateApplied(leases, [.. waits[true].Select(wait => new CompletedWait(wait.RequestId, WaitOutcome.Applied, wait.Index))]));
    }

    /// <summary>Returns a command of the given size. Only its prefix is valid.</summary>
    public static ReadOnlyMemory<byte> Put(long sizeBytes) => Command.AddPrefix(new byte[sizeBytes], CommandKind.Put);

    public void Tell(object message) => _fixture.Tell(_actor, message is Request request ? ToInbox(request) : message);

    /// <summary>Reports the results of a core turn, with the given member as the leader. A new leader has applied its log.</summary>
    public void Turn(MemberId leader, ImmutableArray<Refused> refused = default, ImmutableArray<ReadReady> reads = default)
    {
        Node.ElectionStatus.Core = new(leader == Self ? Role.Leader : Role.Follower, Term, leader, 0, 0, true);
        Tell(new ElectionTurn(refused.IsDefault ? [] : refused, reads.IsDefault ? [] : reads, [], Node.View.Core));
        if (AwaitedIndexes.Contains(0)) Apply(0);
    }

    /// <summary>Reports a committed configuration from a core without a leader.</summary>
    public void Follow(Membership members)
    {
        var configuration = new ConfigurationInUse(members, IsCommitted: true, []);
        Node.ElectionStatus.Core = new(Role.Follower, Term, MemberId.None, 0, 0, true);
        Node.ElectionStatus.ApplyConfiguration(configuration);
        Tell(new ElectionTurn([], [], [], Node.View.Core) { Membership = new([], [], configuration) });
    }

    /// <summary>Reports that the core, as the leader, has refused a change.</summary>
    public void RefuseChange(ChangeRefused refused) =>
        Tell(new ElectionTurn([], [], [], Node.View.Core) { Membership = new([], [refused], null) });

    /// <summary>Returns the ids of the membership changes that were sent to the core since the last call.</summary>
    public long[] TakeChanges() => [.. TakeInputs<ChangeMembers>().Select(change => change.RequestId)];

    /// <summary>Ends the write to the log, as the disk thread does.</summary>
    public void EndLogWrite()
    {
        if (Context.LogWrite.End(Context.Now)) Tell(LogWriteCompleted.Instance);
    }

    /// <summary>Advances the time and sends a tick.</summary>
    public void Advance(TimeSpan time)
    {
        _fixture.Advance(time);
        Tell(NodeTick.Instance);
    }

    public (Request Request, RecordedReply Reply) Ask(TimeSpan? timeout = null) => Ask(RequestKind.Command, timeout);

    public (Request Request, RecordedReply Reply) Ask(RequestKind kind, TimeSpan? timeout = null) => Ask(kind, Put(10), timeout);

    /// <summary>Sends the queries of two clients, and optionally another message, in one turn.</summary>
    public (RecordedReply First, RecordedReply Second) AskTwoQueries(object? extraMessage = null)
    {
        var (first, second) = (new RecordedReply(), new RecordedReply());
        foreach (var reply in new[] { first, second })
            _actor.Tell(ToInbox(new(RequestKind.Query, Consistency.Linearizable, default, TimeSpan.FromSeconds(7), reply)));
        if (extraMessage is not null) _actor.Tell(extraMessage);
        _fixture.Advance(TimeSpan.Zero);
        return (first, second);
    }

    public (Request Request, RecordedReply Reply) Enqueue(string processor, TimeSpan? timeout = null) =>
        Ask(RequestKind.Command, ProcessFields.Encode(processor, default), timeout);

    public (Request Request, RecordedReply Reply) AskLease(ReadOnlyMemory<byte> query) => Ask(RequestKind.Lease, query, null);

    /// <summary>Returns the commands that were proposed to the core since the last call.</summary>
    public Propose[] TakeProposals() => TakeInputs<Propose>();

    public (Request Request, RecordedReply Reply) Change(MembershipChange change) => Ask(RequestKind.Change, change.Encode(), null);

    public (Request Request, RecordedReply Reply) Ask(RequestKind kind, ReadOnlyMemory<byte> payload, TimeSpan? timeout)
    {
        var reply = new RecordedReply();
        var request = new Request(kind, Consistency.Linearizable, payload, timeout ?? TimeSpan.FromSeconds(7), reply);
        Tell(request);
        return (request, reply);
    }

    private static RequestInbox ToInbox(Request request)
    {
        var inbox = new RequestInbox();
        inbox.Add(request);
        return inbox;
    }

    private TInput[] TakeInputs<TInput>()
    {
        TInput[] inputs = [.. Election.SelectMany(message => (message as ElectionWork)?.Messages ?? [message]).OfType<TInput>()];
        _fixture.Election.Clear();
        return inputs;
    }
}

/// <summary>Records all answers to a request. There should be only one.</summary>
internal sealed class RecordedReply : IReplyTo
{
    public List<string> Answers { get; } = [];

    public string? Message { get; private set; }

    public CommandResult? Result { get; private set; }

    public void Respond(CommandResult result)
    {
        Result = result;
        Answers.Add("answered");
    }

    public void RespondFrom(KeyValueView view) => Answers.Add("shown");

    public void Fail(QuorumError error, string message)
    {
        Answers.Add(error.ToString());
        Message = message;
    }
}
