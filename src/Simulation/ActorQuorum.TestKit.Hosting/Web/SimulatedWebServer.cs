using System.Net;
using ActorQuorum.TestKit.Cluster.UserCode;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Hosting.Server.Features;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.TestHost;

namespace ActorQuorum.TestKit.Hosting.Web;

/// <summary>
/// Replaces Kestrel in a simulated application. It passes each <see cref="HttpExchange"/> to the application's middleware through ASP.NET
/// Core's in-memory <see cref="TestServer"/>, and adds what a real server does around that: status 500 for an exception, a graceful
/// shutdown, and broken connections when the process ends.
/// </summary>
internal sealed class SimulatedWebServer : IServer
{
    private const int MaxResponseBytes = 64 << 20;

    private readonly UserProcess _process;
    private readonly TestServer _server;
    private readonly List<(HttpExchange Exchange, Task Handling)> _open = [];

    public SimulatedWebServer(UserProcess process, IServiceProvider services)
    {
        _process = process;
        _server = new(services);
        process.Exited += () =>
        {
            foreach (var open in _open.Where(open => !open.Handling.IsCompleted)) open.Exchange.Reset();
        };
    }

    public IFeatureCollection Features => _server.Features;

    public bool IsListening { get => field && !_process.Process.IsStopped; private set; }

    public async Task StartAsync<TContext>(IHttpApplication<TContext> application, CancellationToken cancellationToken)
        where TContext : notnull
    {
        await ((IServer)_server).StartAsync(application, cancellationToken).ConfigureAwait(false);
        var addresses = Features.GetRequiredFeature<IServerAddressesFeature>().Addresses;
        addresses.Clear();
        addresses.Add($"http://{_process.Name}");
        _process.WebServer = this;
        IsListening = true;
    }

    public async Task StopAsync(CancellationToken cancellationToken)
    {
        IsListening = false;
        await Task.WhenAll(_open.Select(open => open.Handling)).WaitAsync(cancellationToken)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    public void Dispose() => _server.Dispose();

    public void Accept(HttpExchange exchange)
    {
        _open.RemoveAll(open => open.Handling.IsCompleted);
        _open.Add((exchange, HandleAsync(exchange)));
    }

    private async Task HandleAsync(HttpExchange exchange)
    {
        // The handler can kill the process, and must be in the list of open exchanges by then.
        await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        try
        {
            using var invoker =
                new HttpMessageInvoker(_server.CreateHandler(context => context.Connection.RemoteIpAddress = IPAddress.Loopback));
            var response = await invoker.SendAsync(exchange.Request, exchange.Aborted).ConfigureAwait(false);
            await response.Content.LoadIntoBufferAsync(MaxResponseBytes, exchange.Aborted).ConfigureAwait(false);
            exchange.Respond(response);
        }
        catch (Exception error)
        {
            // Like Kestrel, the server survives an exception of the application.
            if (exchange.Aborted.IsCancellationRequested) return;
            _process.Library.Note($"responds with status 500: {error.Message}");
            _process.OnSwallowedException(error, isUserError: true);
            exchange.Respond(new(HttpStatusCode.InternalServerError));
        }
    }
}
