using System.Globalization;
using System.Net;
using ActorQuorum.Cli.Invocation;
using ActorQuorum.Server.Dashboard;
using ActorQuorum.TestKit;
using ActorQuorum.TestKit.Cluster.Recording;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;

namespace ActorQuorum.Cli.Simulations;

/// <summary>
/// The local web server of <c>aq simulate --view</c>. It serves the browser page that replays a simulation, and runs and records the seeds
/// that the page requests, one at a time.
/// </summary>
internal sealed class ReplayServer : IAsyncDisposable
{
    /// <summary>A fixed port, so that a shared replay link also works on another computer.</summary>
    public const int DefaultPort = 7100;

    private static readonly TimeSpan s_timeout = TimeSpan.FromMinutes(2);
    private readonly WebApplication _application;
    private readonly SemaphoreSlim _runLock = new(1);

    private ReplayServer(int port)
    {
        var builder = WebApplication.CreateEmptyBuilder(new());
        builder.Services.AddRoutingCore();
        builder.WebHost.UseKestrelCore().ConfigureKestrel(kestrel => kestrel.Listen(IPAddress.Loopback, port));
        _application = builder.Build();

        // Check the Host header, so that another site cannot start runs through DNS rebinding.
        _application.MapGet("/simulator/run", HandleRunAsync).RequireHost("127.0.0.1", "localhost");
        _application.MapGet("/{**file=simulator.html}", SendFileAsync);
    }

    public string Address => _application.Urls.Single() + "/";

    /// <summary>Starts the server on the default port, or on a free port if the default is in use.</summary>
    public static async Task<ReplayServer> StartAsync(CancellationToken cancellationToken)
    {
        try
        {
            return await StartAsync(DefaultPort, cancellationToken);
        }
        catch (IOException error) when (error.InnerException is AddressInUseException)
        {
            return await StartAsync(0, cancellationToken);
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _application.DisposeAsync();
        _runLock.Dispose();
    }

    private static async Task<ReplayServer> StartAsync(int port, CancellationToken cancellationToken)
    {
        var server = new ReplayServer(port);
        try
        {
            await server._application.StartAsync(cancellationToken);
            return server;
        }
        catch
        {
            await server.DisposeAsync();
            throw;
        }
    }

    private static Task SendFileAsync(HttpContext context, string file) => PageFile.Find("/" + file) is { } page
        ? page.SendAsync(context)
        : RejectAsync(context, StatusCodes.Status404NotFound, "There is no such page.");

    private async Task HandleRunAsync(HttpContext context)
    {
        // Reject cross-site requests, so that other sites cannot consume CPU time.
        if (context.Request.Headers["Sec-Fetch-Site"] is { Count: > 0 } site && site != "same-origin" && site != "none")
        {
            await RejectAsync(context, StatusCodes.Status403Forbidden, "Runs can be started only from this server's own page.");
            return;
        }

        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(context.RequestAborted);
        try
        {
            var (seed, settings, window) = Read(context.Request.Query);
            var recording = await RecordAsync(settings, seed, window, timeout);
            context.Response.ContentType = "application/json";
            context.Response.ContentLength = recording.Length;
            await context.Response.Body.WriteAsync(recording, context.RequestAborted);
        }
        catch (CommandFailedException error)
        {
            await RejectAsync(context, StatusCodes.Status400BadRequest, error.Message);
        }
        catch (OperationCanceledException) when (!context.RequestAborted.IsCancellationRequested)
        {
            await RejectAsync(
                context,
                StatusCodes.Status503ServiceUnavailable,
                $"The run did not finish within {s_timeout.TotalMinutes} minutes. Choose fewer nodes or a shorter duration.");
        }
        catch (OperationCanceledException)
        {
            // The page was closed.
        }
    }

    private async Task<ReadOnlyMemory<byte>> RecordAsync(
        RunSettings settings, ulong seed, RecordingWindow window, CancellationTokenSource timeout)
    {
        // The timeout starts only after earlier runs have finished.
        await _runLock.WaitAsync(timeout.Token);
        timeout.CancelAfter(s_timeout);
        try
        {
            return await Task.Run(
                () =>
                {
                    var json = new MemoryStream();
                    new SimulationRun(settings.CreateOptions(seed)).Record(window, timeout.Token).WriteTo(json);
                    return json.GetBuffer().AsMemory(0, (int)json.Length);
                },
                timeout.Token);
        }
        finally
        {
            _runLock.Release();
        }
    }

    private static async Task RejectAsync(HttpContext context, int status, string reason)
    {
        context.Response.StatusCode = status;
        context.Response.ContentType = "text/plain; charset=utf-8";
        await context.Response.WriteAsync(reason, context.RequestAborted);
    }

    private static (ulong Seed, RunSettings Settings, RecordingWindow Window) Read(IQueryCollection query)
    {
        if (!ulong.TryParse(query["seed"], NumberStyles.None, CultureInfo.InvariantCulture, out var seed))
            throw CommandFailedException.Usage($"'{query["seed"]}' is not a seed. A seed is a whole number.");
        var defaults = RunSettings.Default;
        var nodes = query.ContainsKey("nodes")
            ? NumberRange.Check("nodes", (int)Number(query, "nodes", 0, int.MaxValue), 1, RunSettings.MaxNodes)
            : defaults.Nodes;
        var duration = TimeSpan.FromSeconds(Number(query, "duration", defaults.Duration.TotalSeconds, TimeSpan.FromHours(1).TotalSeconds));
        var length = TimeSpan.FromSeconds(
            Number(query, "length", RecordingWindow.DefaultLength.TotalSeconds, RecordingWindow.MaxLength.TotalSeconds));
        TimeSpan? from = query.ContainsKey("from")
            ? TimeSpan.FromSeconds(Number(query, "from", 0, TimeSpan.FromDays(2).TotalSeconds))
            : null;
        var faults = query["faults"].ToString();
        return (seed, new(nodes, duration, faults.Length > 0 ? faults : defaults.Faults), new(from, length));
    }

    private static double Number(IQueryCollection query, string name, double defaultValue, double max)
    {
        if (!query.ContainsKey(name)) return defaultValue;
        return double.TryParse(query[name], NumberStyles.AllowDecimalPoint, CultureInfo.InvariantCulture, out var value)
            && value >= 0 && value <= max
            ? value
            : throw CommandFailedException.Usage($"{name}={query[name]} is not a number from 0 to {max}.");
    }
}
