using System.IO.Pipelines;
using ActorQuorum.Server.Calls;
using ActorQuorum.Server.Http;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.Extensions.Logging.Abstractions;

namespace ActorQuorum.Server.Tests.Grpc;

public sealed class LateAnswerTests
{
    [Fact]
    public async Task A_response_that_its_deadline_has_ended_takes_no_long_answer()
    {
        var time = new ManualTime();
        var guard = new SlowClientGuard(time, NullLogger.Instance);
        var call = HttpCall.Of(new DefaultHttpContext());
        call.Begin("/etcdserverpb.KV/Range", time.GetUtcNow().UtcDateTime.AddSeconds(1), CancellationToken.None);
        call.Http.Features.Set<IHttpResponseBodyFeature>(new EndedBody());

        await Should.ThrowAsync<InvalidOperationException>(guard.WriteAsync(call, new byte[100]).AsTask());
        time.Advance(TimeSpan.FromSeconds(1));

        (await guard.WriteAsync(call, new byte[100])).ShouldBeFalse();
    }

    private sealed class EndedBody() : StreamResponseBodyFeature(Stream.Null), IHttpResponseBodyFeature
    {
        PipeWriter IHttpResponseBodyFeature.Writer
        {
            get
            {
                var writer = new Pipe().Writer;
                writer.Complete();
                return writer;
            }
        }
    }
}
