using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.Platform;
using ActorQuorum.Platform.ReadScheduling;
using ActorQuorum.Processors;
using ActorQuorum.StateMachine;
using ActorQuorum.StateMachine.Operations;
using ActorQuorum.StateMachine.Processors;
using ActorQuorum.Tests.StateMachine.Auth;
using ActorQuorum.Tests.StateMachine.Transactions;
using Google.Protobuf;

namespace ActorQuorum.PropertyTests.Commands;

/// <summary>Builds commands, and gives them to a store.</summary>
internal static class Drive
{
    public static KeyValueStore Load(this KeyValueStore store, params IEnumerable<ReadOnlyMemory<byte>> commands)
    {
        store.RaiseLevel(1, FeatureLevel.Current);
        foreach (var command in commands) store.Apply(1, command).Error.ShouldBeNull();
        return store;
    }

    public static ReadOnlyMemory<byte> Encode(RequestOp operation, Caller caller = default) => operation switch
    {
        { RequestPut: { } put } => Command.Encode(CommandKind.Put, put, caller),
        { RequestRange: { } range } => Command.Encode(CommandKind.Range, range, caller),
        { RequestDeleteRange: { } delete } => Command.Encode(CommandKind.DeleteRange, delete, caller),
        _ => Command.Encode(CommandKind.Txn, [.. TxnFields.WidePrefix, .. operation.RequestTxn.ToByteArray()], caller),
    };

    public static ReadOnlyMemory<byte> Auth(string line) => Command.Encode(CommandKind.Auth, AuthFixture.Parse(line), Caller.Process);

    /// <summary>The user ann may read and write the keys from a to c.</summary>
    public static IEnumerable<ReadOnlyMemory<byte>> EnableAuth()
    {
        string[] lines = ["user add root", "user grant root root", "user add ann", "role add x", "role grant x a d 2", "user grant ann x"];
        return lines.Append("enable").Select(Auth);
    }

    public static ReadOnlyMemory<byte> NoSpace(bool isRaised, int member = 1)
    {
        var action = isRaised ? AlarmRequest.Types.AlarmAction.Activate : AlarmRequest.Types.AlarmAction.Deactivate;
        var alarm = new AlarmRequest { Action = action, Alarm = AlarmType.Nospace, MemberID = (ulong)member };
        return Command.Encode(CommandKind.ClusterAlarm, alarm, Caller.Process);
    }

    public static ProcessorSet Register(ProcessorHandler handler, Action? onFailed = null) =>
        new([KeyValuePair.Create("p", handler)], (_, _, _) => onFailed?.Invoke());

    public static ReadOnlyMemory<byte> Process(string payload, Caller caller) =>
        Command.Encode(CommandKind.Process, new ProcessRequest { Name = "p", Payload = Txns.Bytes(payload) }, caller);

    /// <summary>Takes the steps that follow a first result. Returns null if the command is blocked.</summary>
    public static CommandResult? Finish(this KeyValueStore store, CommandResult? result, Action? betweenSteps = null)
    {
        for (; result is null && !store.Current.IsIndexIdle; result = store.Continue())
        {
            store.Current.BackgroundWork?.Invoke();
            betweenSteps?.Invoke();
        }

        return result;
    }

    /// <summary>Runs an action in the middle of a read, as another thread could. A read with fewer steps is not interrupted.</summary>
    public static T Interrupt<T>(Func<T> read, int afterSteps, Action action)
    {
        using var meter = ReadMeter.Begin(afterSteps, _ =>
        {
            ReadMeter.RemoveLimit();
            action();
            return long.MaxValue;
        });
        return read();
    }

    /// <summary>A step is about a key or a block. The node uses this count to move long reads off the shared threads.</summary>
    public static long CountSteps(Action read)
    {
        var spent = 0L;
        using var meter = ReadMeter.Begin(0, steps => spent = steps);
        read();
        return spent;
    }

    public static void Install(this KeyValueStore store, KeyValueStore leader)
    {
        var restore = store.BeginRestore(store.View);
        restore.Read(StateStream.Of(leader));
        restore.Install();
        restore.Release();
    }

    public static void ShouldEqual(this CommandResult? actual, CommandResult? expected)
    {
        (actual!.Code, actual.Error, actual.Revision).ShouldBe((expected!.Code, expected.Error, expected.Revision));
        actual.Payload.Span.SequenceEqual(expected.Payload.Span).ShouldBeTrue("the answers differ");
    }
}
