using ActorQuorum.TestKit.Cluster;
using ActorQuorum.TestKit.Cluster.UserCode;
using ActorQuorum.TestKit.Runtime;

namespace ActorQuorum.TestKit.Hosting.Web;

/// <summary>
/// One HTTP request from a program (a simulated application process) to the web server of another, and its response. Both cross the
/// caller's network link, and each side continues in a step of its own process, so that pauses and crashes apply.
/// </summary>
#pragma warning disable CA1001 // The token source holds only memory.
internal sealed class HttpExchange(UserProcess caller, IReadOnlyList<SimulatedProgram> replicas, HttpRequestMessage request)
#pragma warning restore CA1001
{
    /// <summary>How long the caller takes to notice that the network has lost its request or the response.</summary>
    private static readonly TimeSpan s_lossDelay = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan s_startPollPeriod = TimeSpan.FromMilliseconds(20);

    private readonly TaskCompletionSource<HttpResponseMessage> _response = new();
    private readonly CancellationTokenSource _aborted = new();
    private UserProcess? _receiver;

    public HttpRequestMessage Request => request;

    /// <summary>Cancelled in the server's process when the caller has closed the connection.</summary>
    public CancellationToken Aborted => _aborted.Token;

    public async Task<HttpResponseMessage> SendAsync(CancellationToken cancellationToken)
    {
        caller.Exited += Abort;
        caller.Host.Cluster.Simulation.After(caller.Link.NextLatency(), Connect);
        try
        {
            return await _response.Task.WaitAsync(cancellationToken).ConfigureAwait(false);
        }
        catch (OperationCanceledException)
        {
            Abort();
            throw;
        }
        finally
        {
            caller.Exited -= Abort;
        }
    }

    public void Respond(HttpResponseMessage response)
    {
        var link = caller.Link;
        if (!link.Reaches(_receiver!.Name) || link.IsInboundCut || link.DropsResponses) Fail("the connection broke", s_lossDelay);
        else caller.Process.After(link.NextLatency(), () => _response.TrySetResult(response));
    }

    public void Reset() => Fail("the server has reset the connection", caller.Link.NextLatency());

    private static SimulatedWebServer? FindServer(SimulatedProgram replica) =>
        replica.Current.WebServer is SimulatedWebServer { IsListening: true } server ? server : null;

    private void Connect()
    {
        if (_aborted.IsCancellationRequested) return;
        var listening = replicas.Where(replica => FindServer(replica) is not null).ToList();

        // A test starts its callers together with the applications, so requests wait for the first deployment.
        if (listening.Count == 0 && replicas.Any(replica => replica is { IsRunning: true, IsCompleted: false, HasRestarted: false }))
        {
            caller.Host.Cluster.Simulation.After(s_startPollPeriod, Connect);
            return;
        }

        // Like a load balancer's health check, avoid a paused replica, because callers that wait for it would give its successor no work.
        if (listening.Exists(replica => !replica.Process.IsPaused)) listening.RemoveAll(replica => replica.Process.IsPaused);
        var replica = listening.Count == 0 ? null : caller.Host.Random.Pick(listening);
        if (replica is null) Fail("the connection was refused, because no web server is running there", caller.Link.NextLatency());
        else if (!caller.Link.Reaches(replica.Name) || caller.Link.DropsRequests) Fail("no connection", s_lossDelay);
        else Deliver(replica.Current, FindServer(replica)!);
    }

    private void Deliver(UserProcess receiver, SimulatedWebServer server)
    {
        _receiver = receiver;

        // The request may wait for a paused process, which can be killed before it has accepted the request.
        receiver.Exited += Reset;
        receiver.Process.After(TimeSpan.Zero, () =>
        {
            receiver.Exited -= Reset;
            if (server.IsListening) server.Accept(this);
            else Reset();
        });
    }

    private void Abort()
    {
        if (_receiver is null) _aborted.Cancel();
        else _receiver.Process.After(caller.Link.NextLatency(), _aborted.Cancel);
    }

    private void Fail(string reason, TimeSpan delay)
    {
        var cause = new SimulatedConnectionException(reason);
        var error = new HttpRequestException(HttpRequestError.ConnectionError, $"{request.Method} {request.RequestUri}: {reason}", cause);
        caller.Process.After(delay, () => _response.TrySetException(error));
    }
}
