using ActorQuorum.Commands;
using ActorQuorum.Processors;
using ActorQuorum.StateMachine.Operations;
using ActorQuorum.StateMachine.Processors;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.Tests.StateMachine.Transactions;

namespace ActorQuorum.Tests.Values;

/// <summary>A write that needs a corrupt value has no effect until the value is repaired.</summary>
public sealed class BlockedWriteTests
{
    private static readonly string s_value = ValueFixture.Text("a", 20_000);

    private readonly ValueFixture _fixture = Create();

    public static TheoryData<string> Names => [.. Commands.Keys];

    private static Dictionary<string, ReadOnlyMemory<byte>> Commands => new()
    {
        ["put with the previous value"] = Command.Encode(CommandKind.Put, Txns.Put("a", wantsPrevious: true).RequestPut),
        ["delete"] = Command.Encode(CommandKind.DeleteRange, Txns.Delete("a", "z", wantsPrevious: true).RequestDeleteRange),
        ["comparison"] = StringCommands.CompareAndSet("a", s_value, "new"),
        ["read after a write"] = Command.Encode(CommandKind.Txn, Txns.Do(Txns.Put("b", s_value), Txns.Nested(Txns.Get("a", "z")))),
        ["processor that catches"] = ProcessFields.Encode("catch", default),
    };

    [Theory]
    [MemberData(nameof(Names))]
    public void A_healed_write_has_the_same_effect_as_without_damage(string name)
    {
        var intact = Create();
        var expected = intact.Apply(Commands[name])!;

        _fixture.Damage("a");
        _fixture.Apply(Commands[name]).ShouldBeNull();
        _fixture.Store.Current.BlockingValue.ShouldBeSameAs(_fixture.Find("a"));
        _fixture.Damage("a");
        _fixture.Digest.ShouldBe(Create().Digest);

        var result = _fixture.Store.Continue();
        for (; result is null; result = _fixture.Store.Continue()) _fixture.Store.Current.BackgroundWork?.Invoke();
        (result.Error, result.Revision).ShouldBe((null, expected.Revision));
        result.Payload.Span.SequenceEqual(expected.Payload.Span).ShouldBeTrue();
        (_fixture.Digest, _fixture.UsedBytes, _fixture.Memory.ReservedBytes).ShouldBe((intact.Digest, intact.UsedBytes, 0));
    }

    [Theory]
    [MemberData(nameof(Names))]
    public void A_refused_write_has_no_effect(string name)
    {
        _fixture.Damage("a");
        _fixture.Apply(Commands[name]).ShouldBeNull();
        _fixture.Store.RejectBlocked().ShouldBe(Rejection.ValueLost.At(2));
        _fixture.Damage("a");

        var intact = Create();
        foreach (var fixture in new[] { intact, _fixture }) fixture.Put("c", "later");
        (_fixture.Digest, _fixture.UsedBytes, _fixture.Values.WriteBuffer.SizeBytes).ShouldBe((intact.Digest, intact.UsedBytes, 0));
    }

    private static ValueFixture Create()
    {
        var fixture = new ValueFixture(processors: new([KeyValuePair.Create<string, ProcessorHandler>("catch", Catch)]));
        fixture.Put("a", s_value);
        fixture.Values.WriteBuffer.WriteAll();
        return fixture;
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
