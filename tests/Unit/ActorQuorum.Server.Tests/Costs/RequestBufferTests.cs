using ActorQuorum.Commands;
using ActorQuorum.Server.Calls;

namespace ActorQuorum.Server.Tests.Costs;

public sealed class RequestBufferTests
{
    [Theory]
    [InlineData(1, 3, false)]
    [InlineData((16 << 10) - 1, 3, false)]
    [InlineData(16 << 10, 3, true)]
    [InlineData(1 << 20, 128, true)]
    [InlineData(1 << 20, 300, false)]
    public void A_large_request_gets_all_its_headers_without_a_copy(int messageBytes, int nameBytes, bool staysInPlace)
    {
        var message = new byte[messageBytes];
        new Random(1).NextBytes(message);
        var key = Enumerable.Repeat((byte)'k', WriteEnvelope.MaxKeyBytes).ToArray();
        var user = new Caller(CallerKind.User, new string('u', nameBytes), 7);
        var number = new WriteNumber(1, 5, 3, 9);
        var buffer = RequestBuffer.Create(new(message));

        var command = Command.Prepend(RequestBuffer.GetMessage(buffer), CommandKind.Put, user);
        command = WriteEnvelope.PrependNumber(WriteEnvelope.PrependKey(command, key), number);

        command.Span.Overlaps(buffer).ShouldBe(staysInPlace);
        var envelope = WriteEnvelope.Open(command, out _);
        envelope.Number.ShouldBe(number);
        envelope.Key.ToArray().ShouldBe(key);
        Command.TryDecode(command, out var kind, out var request, out var caller).ShouldBeTrue();
        (kind, caller).ShouldBe((CommandKind.Put, user));
        request.Span.SequenceEqual(message).ShouldBeTrue();
    }
}
