using System.Text;
using ActorQuorum.Client.Calls;
using ActorQuorum.Server.Http;
using Grpc.Core;
using Grpc.Health.V1;

namespace ActorQuorum.Cli.Client;

/// <summary>A node's answer to gRPC's health check, which needs no login.</summary>
/// <param name="Failure">Why the check has failed, or null.</param>
internal sealed record HealthAnswer(string? Failure)
{
    /// <summary>The problems that the node knows of, each with its remedy. They need not fail the check.</summary>
    public IReadOnlyList<string> Problems { get; private init; } = [];

    /// <summary>Why the cluster refuses writes, or null.</summary>
    public string? Refusal { get; private init; }

    public bool IsUnsupported { get; private init; }

    public static async Task<HealthAnswer> AskAsync(Endpoint endpoint, bool isLive, TimeSpan timeout)
    {
        // The empty name means readiness, and etcd knows it too.
        var request = new HealthCheckRequest { Service = isLive ? HealthService.Liveness : "" };
        try
        {
            using var call = new Health.HealthClient(endpoint.Calls).CheckAsync(request, deadline: DateTime.UtcNow + timeout);
            var isServing = (await call).Status == HealthCheckResponse.Types.ServingStatus.Serving;
            var trailers = call.GetTrailers();
            return new(isServing ? null : Read(trailers, HealthService.ProblemTrailer).FirstOrDefault("it is not serving"))
            {
                Problems = [.. Read(trailers, HealthService.NoticeTrailer)],
                Refusal = Read(trailers, HealthService.RefusalTrailer).FirstOrDefault(),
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
