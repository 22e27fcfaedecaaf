using System.Text;
using ActorQuorum.Client.Calls;
using ActorQuorum.Server.Http;
using Grpc.Core;
using Grpc.Health.V1;

namespace ActorQuorum.Cli.Client;

/// <summary>
/// The result of a standard gRPC health check of one node, including the details that ActorQuorum adds in the trailers. <c>aq health</c>
/// and <c>aq doctor</c> use it. The check needs no login.
/// </summary>
/// <param name="Failure">Why the check has failed, or null.</param>
internal sealed record NodeHealthResult(string? Failure)
{
    /// <summary>The problems that the node reports to its operator, each with its remedy. The check can succeed despite them.</summary>
    public IReadOnlyList<string> Problems { get; private init; } = [];

    /// <summary>Why the cluster rejects writes, or null if it accepts them.</summary>
    public string? WriteRejection { get; private init; }

    public bool IsUnsupported { get; private init; }

    /// <summary>
    /// Checks liveness if <paramref name="isLive"/> is true, and otherwise readiness. A failed call is returned as a <see cref="Failure"/>.
    /// </summary>
    public static async Task<NodeHealthResult> CheckAsync(Endpoint endpoint, bool isLive, TimeSpan timeout)
    {
        // The empty service name checks readiness, and etcd supports it too.
        var request = new HealthCheckRequest { Service = isLive ? HealthService.Liveness : "" };
        try
        {
            using var call = new Health.HealthClient(endpoint.Calls).CheckAsync(request, deadline: DateTime.UtcNow + timeout);
            var isServing = (await call).Status == HealthCheckResponse.Types.ServingStatus.Serving;
            var trailers = call.GetTrailers();
            return new(isServing ? null : Read(trailers, HealthService.ProblemTrailer).FirstOrDefault("it is not serving"))
            {
                Problems = [.. Read(trailers, HealthService.NoticeTrailer)],
                WriteRejection = Read(trailers, HealthService.RejectionTrailer).FirstOrDefault(),
            };
        }
        catch (RpcException e) when (e.StatusCode is StatusCode.Unimplemented or StatusCode.NotFound)
        {
            return new("the server does not support this check; use `aq status`") { IsUnsupported = true };
        }
        catch (RpcException e) when (e.StatusCode == StatusCode.DeadlineExceeded)
        {
            return new($"no response in {Deadline.Format(timeout)}");
        }
        catch (RpcException e)
        {
            return new(endpoint.TranslateException(e).Message);
        }
    }

    private static IEnumerable<string> Read(Metadata trailers, string name) =>
        trailers.GetAll(name).Select(trailer => Encoding.UTF8.GetString(trailer.ValueBytes));
}
