using System.Text;
using ActorQuorum.Durability.Values;
using ActorQuorum.Remoting.Messages;

namespace ActorQuorum.Tests.Values;

/// <summary>The requests and replies that heal a damaged value.</summary>
public sealed class ValueExchangeTests
{
    private static readonly byte[] s_value = Encoding.UTF8.GetBytes(ValueFixture.Text("a"));

    private readonly ValueFixture _fixture = new();
    private readonly ValueActorFixture _actor;

    public ValueExchangeTests()
    {
        _fixture.Put("a", ValueFixture.Text("a"));
        _fixture.Values.WriteBuffer.WriteAll();
        _actor = new(_fixture);
    }

    [Fact]
    public void A_value_can_arrive_in_pieces()
    {
        var first = AskForDamagedValue();
        _actor.Receive(new ValueReply(first.Number, [new(s_value.AsMemory(0, 300), IsCompacted: false)]));
        var second = TakeSent<ValueRequest>();
        second.Values.ShouldHaveSingleItem().Offset.ShouldBe(300);

        _actor.Receive(new ValueReply(first.Number, [new(new byte[700], IsCompacted: false)]));
        _actor.Receive(new ValueReply(second.Number, [new(s_value.AsMemory(300), IsCompacted: false)]));
        _fixture.Get("a").ShouldBe(ValueFixture.Text("a"));
        (_fixture.Values.RepairQueue.Totals, _actor.WantsSnapshot).ShouldBe(((1, 1), true));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1000)]
    [InlineData(1001)]
    public void Wrong_bytes_are_rejected_and_the_value_is_asked_for_again_later(int length)
    {
        _actor.Receive(new ValueReply(AskForDamagedValue().Number, [new(new byte[length], IsCompacted: false)]));
        _actor.Log.Errors.ShouldHaveSingleItem().ShouldContain("corrupt value of key a, revision 2");
        (_fixture.FileBytes, _fixture.Values.RepairQueue.Totals.Repaired).ShouldBe((1000, 0));

        _actor.Run(TimeSpan.FromSeconds(10.5));
        TakeSent<ValueRequest>().Values.ShouldHaveSingleItem().Offset.ShouldBe(0);
    }

    [Fact]
    public void A_request_without_a_reply_is_repeated()
    {
        AskForDamagedValue();
        _actor.Run(TimeSpan.FromSeconds(1.2));
        TakeSent<ValueRequest>().Values.ShouldHaveSingleItem().Revision.ShouldBe(2);
    }

    [Fact]
    public void A_reply_on_a_slow_link_is_awaited()
    {
        var request = AskForDamagedValue();
        _actor.Peers.IsReceivingSlowly = true;
        _actor.Run(TimeSpan.FromSeconds(20));
        _actor.Peers.Sent.ShouldBeEmpty();
        _actor.Receive(new ValueReply(request.Number, [new(s_value, IsCompacted: false)]));
        _fixture.Values.RepairQueue.Totals.Repaired.ShouldBe(1);
    }

    [Fact]
    public void A_member_supplies_only_intact_values_and_says_which_are_compacted()
    {
        _fixture.Put("b", ValueFixture.Text("old"));
        _fixture.Put("b", ValueFixture.Text("b"));
        _fixture.Values.WriteBuffer.WriteAll();
        _fixture.Compact();
        _fixture.Damage("b");
        _actor.Run(TimeSpan.Zero);

        byte[] a = [(byte)'a'], b = [(byte)'b'];
        _actor.Receive(new ValueRequest(9, [new(a, 2, 400), new(a, 2, 5000), new(b, 3, 0), new(b, 4, 0), new(b, 5, 0)]));
        var pieces = _actor.Peers.Sent.OfType<ValueReply>().ShouldHaveSingleItem().Pieces;
        pieces.Select(piece => (piece.Bytes.Length, piece.IsCompacted))
            .ShouldBe([(600, false), (0, false), (0, true), (0, false), (0, false)]);
        pieces[0].Bytes.ToArray().ShouldBe(s_value[400..]);
    }

    [Fact]
    public void A_member_does_not_refuse_a_value_that_may_still_be_in_its_log()
    {
        _actor.AppendUnappliedEntry();
        _actor.Run(TimeSpan.Zero);
        WantedValue applied = new("a"u8.ToArray(), 2, 0), later = new("b"u8.ToArray(), 3, 0);

        _actor.Receive(new ValueRequest(8, [later]));
        _actor.Receive(new ValueRequest(9, [applied, later]));

        TakeSent<ValueReply>().Pieces.ShouldHaveSingleItem().Bytes.ToArray().ShouldBe(s_value);

        _actor.Run(TimeSpan.FromSeconds(10));
        _actor.Receive(new ValueRequest(10, [later]));
        TakeSent<ValueReply>().Pieces.ShouldHaveSingleItem().Bytes.IsEmpty.ShouldBeTrue("a member that makes no progress refuses");
    }

    private ValueRequest AskForDamagedValue()
    {
        _fixture.Damage("a");
        Should.Throw<ValueUnavailableException>(() => _fixture.Get("a"));
        _actor.Run(TimeSpan.FromSeconds(0.1));
        return TakeSent<ValueRequest>();
    }

    private T TakeSent<T>() => _actor.Peers.Take().ShouldHaveSingleItem().Message.ShouldBeOfType<T>();
}
