using ActorQuorum.Commands;
using ActorQuorum.Processors;
using ActorQuorum.StateMachine.Operations;
using ActorQuorum.StateMachine.Processors;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.Tests.StateMachine.Transactions;

namespace ActorQuorum.Tests.Values;

/// <summary>A write that needs a damaged value has no effect until the value is healed.</summary>
public sealed class BlockedWriteTests
{
    private static readonly string s_value = ValueRig.Text("a", 20_000);

    private readonly ValueRig _rig = Create();

    public static TheoryData<string> Names => [.. Commands.Keys];

    private static Dictionary<string, ReadOnlyMemory<byte>> Commands => new()
    {
        ["put with the previous value"] = Command.Encode(CommandKind.Put, Txns.Put("a", wantsPrevious: true).RequestPut),
        ["delete"] = Command.Encode(CommandKind.DeleteRange, Txns.Delete("a", "z", wantsPrevious: true).RequestDeleteRange),
        ["comparison"] = StoredText.CompareAndSet("a", s_value, "new"),
        ["read after a write"] = Command.Encode(CommandKind.Txn, Txns.Do(Txns.Put("b", s_value), Txns.Nested(Txns.Get("a", "z")))),
        ["processor that catches"] = ProcessFields.Encode("catch", default),
    };

    [Theory]
    [MemberData(nameof(Names))]
    public void A_healed_write_has_the_same_effect_as_without_damage(string name)
    {
        var intact = Create();
        var expected = intact.Apply(Commands[name])!;

        _rig.Damage("a");
        _rig.Apply(Commands[name]).ShouldBeNull();
        _rig.Store.Current.BlockingValue.ShouldBeSameAs(_rig.Find("a"));
        _rig.Damage("a");
        _rig.Digest.ShouldBe(Create().Digest);

        var result = _rig.Store.Continue();
        for (; result is null; result = _rig.Store.Continue()) _rig.Store.Current.BackgroundWork?.Invoke();
        (result.Error, result.Revision).ShouldBe((null, expected.Revision));
        result.Payload.Span.SequenceEqual(expected.Payload.Span).ShouldBeTrue();
        (_rig.Digest, _rig.UsedBytes, _rig.Memory.TakenBytes).ShouldBe((intact.Digest, intact.UsedBytes, 0));
    }

    [Theory]
    [MemberData(nameof(Names))]
    public void A_refused_write_has_no_effect(string name)
    {
        _rig.Damage("a");
        _rig.Apply(Commands[name]).ShouldBeNull();
        _rig.Store.RefuseBlocked().ShouldBe(Refusal.ValueLost.At(2));
        _rig.Damage("a");

        var intact = Create();
        foreach (var rig in new[] { intact, _rig }) rig.Put("c", "later");
        (_rig.Digest, _rig.UsedBytes, _rig.Values.New.SizeBytes).ShouldBe((intact.Digest, intact.UsedBytes, 0));
    }

    private static ValueRig Create()
    {
        var rig = new ValueRig(processors: new([KeyValuePair.Create<string, ProcessorHandler>("catch", Catch)]));
        rig.Put("a", s_value);
        rig.Values.New.WriteAll();
        return rig;
    }

    private static Bytes Catch(ProcessorTransaction store, Bytes payload)
    {
        store.Put("b", s_value);
        try
        {
            return store.Get("a")!.Value;
        }
        catch (IOException)
        {
            store.Put("caught", "yes");
            return default;
        }
    }
}
