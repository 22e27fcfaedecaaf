using System.Net;
using ActorQuorum.Configuration;
using ActorQuorum.Server.Tests.Http;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Hosting.Server.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.Server.Tests.Endpoints;

/// <summary>An ASP.NET Core application that hosts a node, with one port for HTTP/1 and one for HTTP/2.</summary>
internal sealed class WebProgram : IAsyncDisposable
{
    private readonly WebApplication _app;

    private WebProgram(WebApplication app)
    {
        _app = app;
        var urls = app.Services.GetRequiredService<IServer>().Features.Get<IServerAddressesFeature>()!.Addresses;
        string[] addresses = [.. urls.Select(text => new Uri(text).Authority)];
        Json = new(addresses[0]);
        Grpc = new(GrpcAddress = addresses[1]);
    }

    public IServiceProvider Services => _app.Services;

    public JsonClient Json { get; }

    public WireClient Grpc { get; }

    public string GrpcAddress { get; }

    public static NodeOptions Options() => new()
    {
        Name = "n1", ClusterName = "web", DataDirectory = "", Storage = StorageKind.Memory,
        Members = [new("n1", Loopback.FreeAddress(), "127.0.0.1:2391")],
    };

    public static async Task<WebProgram> StartAsync(
        Action<WebApplication>? configure = null, NodeOptions? options = null, Action<IServiceCollection>? services = null,
        ILoggerFactory? log = null)
    {
        var builder = WebApplication.CreateSlimBuilder();
        builder.WebHost.ConfigureKestrel(kestrel =>
        {
            kestrel.Listen(IPAddress.Loopback, 0, listen => listen.Protocols = HttpProtocols.Http1);
            kestrel.Listen(IPAddress.Loopback, 0, listen => listen.Protocols = HttpProtocols.Http2);
        });
        if (log is null) builder.Logging.ClearProviders();
        else builder.Services.AddSingleton(log);
        builder.Services.AddActorQuorum(options ?? Options());
        services?.Invoke(builder.Services);
        var app = builder.Build();
        configure?.Invoke(app);
        app.MapActorQuorum().AllowAnonymous();
        await app.StartAsync().InTime();
        return new(app);
    }

    public Task StopAsync() => _app.StopAsync();

    public async ValueTask DisposeAsync()
    {
        Json.Dispose();
        Grpc.Dispose();
        await _app.DisposeAsync();
    }
}
