using ActorQuorum.Etcd;
using ActorQuorum.Server.Http;
using Google.Protobuf;

namespace ActorQuorum.Server.Tests.Grpc;

public sealed class DeadlineTests
{
    private static readonly PutRequest s_put = new() { Key = ByteString.CopyFromUtf8("k") };

    [Theory]
    [InlineData("1H", 36_000_000_000)]
    [InlineData("2M", 1_200_000_000)]
    [InlineData("5S", 50_000_000)]
    [InlineData("100m", 1_000_000)]
    [InlineData("7u", 70)]
    [InlineData("500n", 5)]
    [InlineData("0S", 0)]
    public void A_timeout_has_a_number_and_a_unit(string text, long ticks)
    {
        GrpcTimeout.TryParse(text, out var timeout).ShouldBeTrue();
        timeout.Ticks.ShouldBe(ticks);
    }

    [Fact]
    public void A_timeout_that_is_too_long_for_a_timer_is_reduced()
    {
        GrpcTimeout.TryParse("99999999H", out var timeout).ShouldBeTrue();
        timeout.ShouldBe(TimeSpan.FromDays(40));
    }

    [Theory]
    [InlineData("")]
    [InlineData("S")]
    [InlineData("5")]
    [InlineData("5s")]
    [InlineData("-5S")]
    [InlineData("+5S")]
    [InlineData(" 5S")]
    [InlineData("123456789S")]
    public void A_malformed_timeout_is_rejected(string text) => GrpcTimeout.TryParse(text, out _).ShouldBeFalse();

    [Fact]
    public async Task A_call_is_cancelled_at_its_deadline()
    {
        await using var fixture = await ServerFixture.OpenAsync();
        fixture.Node.BlocksRequests = true;
        var reply = await fixture.Client.SendAsync(ServerFixture.Put, WireClient.Frame(s_put), timeout: "20m");
        (reply.Code, reply.Message).ShouldBe((4, "Deadline Exceeded"));
        await Eventually.ShouldBeAsync(() => fixture.Node.Waiting == 0, "the node sees the cancellation");
        fixture.Node.Requests.ShouldBe(0);
        await Eventually.ShouldBeAsync(() => fixture.Server.Budget.ReservedBytes == 0, "the memory of the request is returned");
    }

    [Theory]
    [InlineData("60S")]
    [InlineData("soon")]
    public async Task A_call_is_answered_if_its_deadline_is_far_or_malformed(string timeout)
    {
        await using var fixture = await ServerFixture.OpenAsync();
        (await fixture.Client.SendAsync(ServerFixture.Put, WireClient.Frame(s_put), timeout: timeout)).Code.ShouldBe(0);
    }

    [Fact]
    public async Task A_client_can_cancel_its_call()
    {
        await using var fixture = await ServerFixture.OpenAsync();
        fixture.Node.BlocksRequests = true;
        using var timeout = new CancellationTokenSource();
        var call = fixture.Client.CallAsync(ServerFixture.Put, s_put, timeout.Token);
        await Eventually.ShouldBeAsync(() => fixture.Node.Waiting == 1, "the call reaches the node");

        await timeout.CancelAsync();
        await Should.ThrowAsync<OperationCanceledException>(() => call);
        await Eventually.ShouldBeAsync(() => fixture.Node.Waiting == 0, "the node sees the cancellation");
        await Eventually.ShouldBeAsync(() => fixture.Server.Budget.ReservedBytes == 0, "the memory of the request is returned");

        fixture.Node.BlocksRequests = false;
        (await fixture.Client.CallAsync(ServerFixture.Put, s_put)).Read(PutResponse.Parser).Header.Revision.ShouldBe(2);
    }
}
