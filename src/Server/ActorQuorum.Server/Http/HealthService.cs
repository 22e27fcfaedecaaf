using System.Text;
using ActorQuorum.Replicas;
using Google.Protobuf;
using Grpc.AspNetCore.Server.Model;
using Grpc.Core;
using Grpc.Health.V1;
using Microsoft.AspNetCore.Routing;
using static Grpc.Health.V1.HealthCheckResponse.Types;

namespace ActorQuorum.Server.Http;

/// <summary>
/// Implements the standard gRPC health checking protocol, <c>grpc.health.v1</c>, on top of <see cref="HealthProbes"/>. It bypasses the
/// access checks, because probes cannot log in.
/// </summary>
internal sealed class HealthService(HealthProbes probes, CallDrain drain, TimeProvider time) : IServiceMethodProvider<HealthService>
{
    public const string Liveness = "liveness";
    public const string Readiness = "readiness";

    /// <summary>The trailer in which <c>Check</c> says why the node is not serving, in UTF-8.</summary>
    public const string ProblemTrailer = "actorquorum-problem-bin";

    /// <summary>
    /// The trailer that is sent once for each problem that the node reports to its operator (<see cref="NodeStatus.Problems"/>), in UTF-8.
    /// </summary>
    public const string NoticeTrailer = "actorquorum-notice-bin";

    /// <summary>
    /// The trailer that says why the cluster rejects writes, in UTF-8. The node stays ready, because clients must be able to send the
    /// deletes that free space.
    /// </summary>
    public const string RejectionTrailer = "actorquorum-refusal-bin";

    /// <summary>Clients limit the size of trailers, typically to 8 KiB.</summary>
    private const int MaxNoticeBytes = 3000;

    private static readonly TimeSpan s_watchPeriod = TimeSpan.FromSeconds(1);

    public void OnServiceMethodDiscovery(ServiceMethodProviderContext<HealthService> context)
    {
        object[] metadata = [new HttpMethodMetadata(["POST"])];
        context.AddUnaryMethod(Describe(MethodType.Unary, "Check"), metadata, (_, request, call) => CheckAsync(request.Service, call));
        context.AddServerStreamingMethod(
            Describe(MethodType.ServerStreaming, "Watch"), metadata,
            (_, request, responses, call) => WatchAsync(request.Service, responses, call));
    }

    private static Method<HealthCheckRequest, HealthCheckResponse> Describe(MethodType type, string name) => new(
        type, Health.Descriptor.FullName, name,
        Marshallers.Create(request => request.ToByteArray(), HealthCheckRequest.Parser.WithDiscardUnknownFields(true).ParseFrom),
        Marshallers.Create(response => response.ToByteArray(), HealthCheckResponse.Parser.ParseFrom));

    private async Task<HealthCheckResponse> CheckAsync(string service, ServerCallContext call)
    {
        var (status, problem) = await GetStatusAsync(service, call.CancellationToken);
        if (status == ServingStatus.ServiceUnknown)
            throw new RpcException(new(StatusCode.NotFound, $"unknown service: use {Liveness}, {Readiness} or the empty name"));
        if (problem is not null) call.ResponseTrailers.Add(ProblemTrailer, Encoding.UTF8.GetBytes(problem));
        if (probes.Problems.FirstOrDefault(each => each.GetKind().RejectsWrites()) is { } rejection)
            call.ResponseTrailers.Add(RejectionTrailer, Encoding.UTF8.GetBytes(rejection.ToString()));
        var remainingBytes = MaxNoticeBytes;
        foreach (var notice in probes.Problems.Select(notice => Encoding.UTF8.GetBytes(notice.ToString())))
            if ((remainingBytes -= notice.Length) >= 0)
                call.ResponseTrailers.Add(NoticeTrailer, notice);
        return new() { Status = status };
    }

    private async Task WatchAsync(string service, IServerStreamWriter<HealthCheckResponse> responses, ServerCallContext call)
    {
        // A shutdown cancels the request's token, after which gRPC refuses to write. Hide that token from gRPC, so that the final
        // NOT_SERVING response can still be sent.
        var ended = call.CancellationToken;
        call.GetHttpContext().RequestAborted = CancellationToken.None;
        var sent = ServingStatus.Unknown;
        while (true)
        {
            var isStopping = drain.Begun.IsCompleted;
            var (status, _) = await GetStatusAsync(service, ended);
            if (status != sent) await responses.WriteAsync(new() { Status = sent = status }, CancellationToken.None);
            if (isStopping && ended.IsCancellationRequested) return;
            var pause = Task.Delay(s_watchPeriod, time, ended);

            // Wake up early when the shutdown begins, so that the client is told at once.
            await Task.WhenAny(pause, isStopping ? pause : drain.Begun);

            // A cancellation without a shutdown means that the client has ended the call.
            if (pause.IsCanceled && !drain.Begun.IsCompleted) return;
        }
    }

    private async Task<(ServingStatus Status, string? Problem)> GetStatusAsync(string service, CancellationToken cancellationToken)
    {
        if (service is not ("" or Readiness or Liveness)) return (ServingStatus.ServiceUnknown, null);
        var problem = await probes.CheckAsync(service == Liveness ? HealthProbes.Liveness : HealthProbes.Readiness, cancellationToken);
        return (problem is null ? ServingStatus.Serving : ServingStatus.NotServing, problem);
    }
}
