using System.Net;
using ActorQuorum.Server.Http;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Core;

namespace ActorQuorum.Server.Tests.Http;

public sealed class ClientDisconnectTests
{
    /// <summary>The server knows this exception only by its text, so the test gets it from Kestrel.</summary>
    [Fact]
    public async Task A_reset_stream_is_recognized_before_its_request_is_cancelled()
    {
        var reading = new TaskCompletionSource<Task>(TaskCreationOptions.RunContinuationsAsynchronously);
        var builder = WebApplication.CreateEmptyBuilder(new());
        builder.WebHost.UseKestrelCore().ConfigureKestrel(
            kestrel => kestrel.Listen(IPAddress.Loopback, 0, listen => listen.Protocols = HttpProtocols.Http2));
        await using var app = builder.Build();
        app.Run(async context =>
        {
            var copying = context.Request.BodyReader.CopyToAsync(Stream.Null);
            reading.SetResult(copying);
            await copying;
        });
        await app.StartAsync();

        using var http = new HttpClient { DefaultRequestVersion = new(2, 0), DefaultVersionPolicy = HttpVersionPolicy.RequestVersionExact };
        using var reset = new CancellationTokenSource();
        _ = http.PostAsync(new Uri(app.Urls.Single()), new FlushedContent(), reset.Token);
        var read = await reading.Task.InTime();
        await reset.CancelAsync();

        var error = await Should.ThrowAsync<IOException>(read.InTime());
        error.IsClientDisconnect(new DefaultHttpContext()).ShouldBeTrue(error.Message);
    }

    private sealed class FlushedContent : HttpContent
    {
        protected override Task SerializeToStreamAsync(Stream stream, TransportContext? context) => throw new NotSupportedException();

        protected override async Task SerializeToStreamAsync(Stream stream, TransportContext? context, CancellationToken cancellationToken)
        {
            await stream.FlushAsync(cancellationToken);
            await Task.Delay(Timeout.Infinite, cancellationToken);
        }

        protected override bool TryComputeLength(out long length)
        {
            length = 0;
            return false;
        }
    }
}
