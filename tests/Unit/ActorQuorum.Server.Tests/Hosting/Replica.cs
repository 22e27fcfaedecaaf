using ActorQuorum.Configuration;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.Server.Tests.Hosting;

internal static class Replica
{
    public const string Embedded = "a node";

    /// <param name="connection">A connection string, <see cref="Embedded"/>, or null for no quorum.</param>
    /// <param name="add">Adds what the test is about.</param>
    /// <param name="log">Gets the log.</param>
    /// <param name="protocols">The protocols of the server.</param>
    public static async Task<WebApplication> StartAsync(
        string? connection, Action<WebApplicationBuilder> add, RecordingLoggers? log = null, HttpProtocols protocols = HttpProtocols.Http1)
    {
        var builder = WebApplication.CreateEmptyBuilder(new() { ApplicationName = typeof(Replica).Assembly.GetName().Name });
        builder.WebHost.UseKestrelCore().ConfigureKestrel(
            kestrel => kestrel.Listen(System.Net.IPAddress.Loopback, 0, port => port.Protocols = protocols));
        builder.Services.AddSingleton<ILoggerFactory>(log ?? new()).AddRouting();
        if (connection == Embedded) builder.Services.AddActorQuorum(NodeOptions.Local());
        else if (connection is not null) builder.AddQuorumClient(connection);
        add(builder);
        var app = builder.Build();
        app.MapGet("/", () => app.Urls.Single());
        try
        {
            await app.StartAsync().InTime();
            return app;
        }
        catch
        {
            await app.DisposeAsync();
            throw;
        }
    }

    public static T Get<T>(this WebApplication app)
        where T : notnull => app.Services.GetRequiredService<T>();
}
