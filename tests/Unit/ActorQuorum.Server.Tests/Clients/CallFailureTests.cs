using ActorQuorum.Client.Calls;
using Grpc.Core;

namespace ActorQuorum.Server.Tests.Clients;

public sealed class CallFailureTests
{
    [Fact]
    public void A_server_that_lacks_a_method_is_recognized_beside_an_endpoint_that_is_down()
    {
        var down = new CallFailedException(CallFailure.NotSent, "connection refused");
        var old = new CallFailedException(CallFailure.Unavailable, "unknown method", new RpcException(new(StatusCode.Unimplemented, "")));

        CallFailedException.Combine([down, old]).LacksMethod.ShouldBeTrue();
        CallFailedException.Combine([down]).LacksMethod.ShouldBeFalse();
    }
}
