using System.Collections.Immutable;
using ActorQuorum.Actors;
using ActorQuorum.Actors.Requests;
using ActorQuorum.Commands;
using ActorQuorum.Core.Raft;
using ActorQuorum.Core.Raft.Members;
using ActorQuorum.KeyValues;
using ActorQuorum.Metrics;
using ActorQuorum.Processors;
using ActorQuorum.Remoting.Messages;
using Akka.Actor;
using Microsoft.Extensions.Logging.Abstractions;

namespace ActorQuorum.Tests.Actors;

/// <summary>Runs a NodeActor in isolation. Its messages to other actors and members are recorded.</summary>
internal sealed class NodeRig
{
    public const long MaxPending = 3;
    public const long MaxPendingBytes = 1000;

    private readonly ActorRig _rig = new();
    private readonly IActorRef _actor;

    public NodeRig(params string[] processors)
        : this(seed: 0, processors)
    {
    }

    public NodeRig(ulong seed, params string[] processors)
    {
        Pending = new(MaxPending, MaxPendingBytes, seed);
        IStateMachine machine = new KeyValueStore(processors: new(
            processors.Select(name => KeyValuePair.Create<string, ProcessorHandler>(name, (_, _) => default))));
        MemberInfo[] members = [new(Self, "n1", "n1:1", "n1:2"), new(Other, "n2", "n2:1", "n2:2")];
        var view = new NodeView(1, members[0], members, Tally);
        _actor = _rig.Environment.Start("node", () => new NodeActor(
            _rig.Context, Self, Peers, view, new(NullLogger.Instance, "n1", view.NameOf), Pending, Tally, new(1 << 30), turnLimit: 8)
        {
            Leaderless = new(NullLogger.Instance, view, Peers),
            Levels = new(Self, machine, Peers, view.NameOf, NullLogger.Instance),
            Validate = machine.Validate,
            Availability = new(
                machine.Processors, SilenceTimeout, (to, number) => Peers.Send(to, new ProcessorsRequest(number)), 0,
                new(NullLogger.Instance, "n1", view.NameOf)),
        });
    }

    /// <summary>The time after which a silent member counts as unreachable.</summary>
    public static TimeSpan SilenceTimeout { get; } = TimeSpan.FromMilliseconds(300);

    public static MemberId Self { get; } = new(1);

    public static MemberId Other { get; } = new(2);

    public PendingRequests Pending { get; }

    public NodeTally Tally { get; } = new();

    public RecordedPeers Peers { get; } = new();

    public IReadOnlyList<object> Storage => _rig.Storage;

    /// <summary>Returns the ids of the commands that were proposed to the core since the last call.</summary>
    public long[] TakeProposalIds() => [.. TakeInputs<Propose>().Select(propose => propose.RequestId)];

    /// <summary>Returns the ids of the reads that were sent to the core since the last call.</summary>
    public long[] TakeReadIds() => [.. TakeInputs<Read>().Select(read => read.RequestId)];

    /// <summary>Returns a command of the given size. Only its prefix is valid.</summary>
    public static ReadOnlyMemory<byte> Put(long sizeBytes) => Command.AddPrefix(new byte[sizeBytes], CommandKind.Put);

    public void Tell(object message) => _rig.Tell(_actor, message);

    /// <summary>Reports the results of a core turn, with the given member as the leader.</summary>
    public void Turn(
        MemberId leader, ImmutableArray<Accepted> accepted = default, ImmutableArray<Refused> refused = default,
        ImmutableArray<ReadReady> reads = default) => Tell(new ElectionTurn(
        accepted.IsDefault ? [] : accepted, refused.IsDefault ? [] : refused, reads.IsDefault ? [] : reads, [],
        new(leader == Self ? Role.Leader : Role.Follower, 1, leader, 0, 0, 0, true)));

    /// <summary>Reports a committed configuration from a core without a leader.</summary>
    public void Follow(Membership members) =>
        Tell(new ElectionTurn([], [], [], [], new(Role.Follower, 1, MemberId.None, 0, 0, 0, true))
        {
            Membership = new([], [], new(members, IsCommitted: true, [])),
        });

    /// <summary>Reports that the core, as the leader, has refused a change.</summary>
    public void RefuseChange(ChangeRefused refused) =>
        Tell(new ElectionTurn([], [], [], [], new(Role.Leader, 1, Self, 0, 0, 0, true)) { Membership = new([], [refused], null) });

    /// <summary>Returns the ids of the membership changes that were sent to the core since the last call.</summary>
    public long[] TakeChanges() => [.. TakeInputs<ChangeMembers>().Select(change => change.RequestId)];

    /// <summary>Advances the time and sends a tick.</summary>
    public void Advance(TimeSpan time)
    {
        _rig.Advance(time);
        Tell(NodeTick.Instance);
    }

    public (Request Request, RecordedReply Reply) Ask(TimeSpan? timeout = null) => Ask(RequestKind.Command, timeout);

    public (Request Request, RecordedReply Reply) Ask(RequestKind kind, TimeSpan? timeout = null) => Ask(kind, Put(10), timeout);

    /// <summary>Sends the queries of two clients, and optionally another message, in one turn.</summary>
    public (RecordedReply First, RecordedReply Second) AskTwoQueries(object? extraMessage = null)
    {
        var (first, second) = (new RecordedReply(), new RecordedReply());
        foreach (var reply in new[] { first, second })
            _actor.Tell(new ClientRequest(new(RequestKind.Query, Consistency.Linearizable, default, TimeSpan.FromSeconds(7), reply)));
        if (extraMessage is not null) _actor.Tell(extraMessage);
        _rig.Advance(TimeSpan.Zero);
        return (first, second);
    }

    public (Request Request, RecordedReply Reply) Enqueue(string processor, TimeSpan? timeout = null) =>
        Ask(RequestKind.Command, ProcessFields.Encode(processor, default), timeout);

    public (Request Request, RecordedReply Reply) AskLease(ReadOnlyMemory<byte> query) => Ask(RequestKind.Lease, query, null);

    /// <summary>Returns the commands that were proposed to the core since the last call.</summary>
    public Propose[] TakeProposals() => TakeInputs<Propose>();

    public (Request Request, RecordedReply Reply) Change(MembershipChange change) => Ask(RequestKind.Change, change.Encode(), null);

    private (Request Request, RecordedReply Reply) Ask(RequestKind kind, ReadOnlyMemory<byte> payload, TimeSpan? timeout)
    {
        var reply = new RecordedReply();
        var request = new Request(kind, Consistency.Linearizable, payload, timeout ?? TimeSpan.FromSeconds(7), reply);
        Tell(new ClientRequest(request));
        return (request, reply);
    }

    private TInput[] TakeInputs<TInput>()
    {
        TInput[] inputs = [.. _rig.Election.OfType<TInput>()];
        _rig.Election.Clear();
        return inputs;
    }
}

/// <summary>Records all answers to a request. There should be only one.</summary>
internal sealed class RecordedReply : IReplyTo
{
    public List<string> Answers { get; } = [];

    public string? Message { get; private set; }

    public CommandResult? Result { get; private set; }

    public void Answer(CommandResult result)
    {
        Result = result;
        Answers.Add("answered");
    }

    public void AnswerFrom(IStateView view) => Answers.Add("shown");

    public void Fail(QuorumError error, string message)
    {
        Answers.Add(error.ToString());
        Message = message;
    }
}
