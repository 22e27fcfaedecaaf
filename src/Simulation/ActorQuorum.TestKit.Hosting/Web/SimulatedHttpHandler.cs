using System.Net;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.TestKit.Cluster.UserCode;

namespace ActorQuorum.TestKit.Hosting.Web;

/// <summary>
/// Sends the HTTP requests of a program (a simulated application process) over the simulated network, in place of sockets. The host name of
/// a request is the name of the program that receives it.
/// </summary>
/// <param name="caller">The program that sends the requests.</param>
/// <param name="balanced">Programs behind one load balancer. A request for the first goes to any of them that is running.</param>
internal sealed class SimulatedHttpHandler(UserProcess caller, IReadOnlyList<string> balanced) : HttpMessageHandler
{
    protected override async Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
    {
        if (!caller.IsCurrent) throw new InvalidOperationException($"only the program '{caller.Name}' can use this HttpClient");
        var replicas = FindReplicas(request.RequestUri!.Host);

        // The server gets a copy, because the caller may dispose or send its request again while the server is still reading.
        var copy = new HttpRequestMessage(request.Method, request.RequestUri);
        foreach (var (name, values) in request.Headers.NonValidated) copy.Headers.TryAddWithoutValidation(name, values);
        byte[] body = [];
        if (request.Content is { } content)
        {
            body = await content.ReadAsByteArrayAsync(cancellationToken).ConfigureAwait(false);
            copy.Content = new ByteArrayContent(body);
            foreach (var (name, values) in content.Headers.NonValidated) copy.Content.Headers.TryAddWithoutValidation(name, values);
        }

        var isFailure = true;
        try
        {
            var exchange = new HttpExchange(caller, replicas, copy);
            var response = await caller.Calls.TrackAsync(request, body, () => exchange.SendAsync(cancellationToken)).ConfigureAwait(false);
            isFailure = response.StatusCode >= HttpStatusCode.InternalServerError;
            response.RequestMessage = request;
            return response;
        }
        finally
        {
            caller.HasFailedHttpRequest = isFailure;
        }
    }

    private List<SimulatedProgram> FindReplicas(string host)
    {
        var programs = caller.Host.Cluster.Programs;
        var names = balanced is [var first, ..] && IsSame(first, host) ? balanced : [host];
        return
        [
            .. names.Select(name => programs.FirstOrDefault(program => IsSame(program.Name, name)) ?? throw new InvalidOperationException(
                $"{caller.Name} sends an HTTP request to '{name}', but the simulation has only {string.Join(", ", programs)}. Start that "
                + "application with StartApplication, or give the HttpClient a fake handler.")),
        ];

        static bool IsSame(string name, string other) => name.Equals(other, StringComparison.OrdinalIgnoreCase);
    }
}
