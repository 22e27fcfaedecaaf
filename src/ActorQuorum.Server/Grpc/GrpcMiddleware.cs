using System.Diagnostics;
using System.Globalization;
using ActorQuorum.Runtime;
using ActorQuorum.Server.Etcd;
using ActorQuorum.Server.Http;
using ActorQuorum.Server.Metrics;
using Grpc.AspNetCore.Server;
using Grpc.Core;
using Microsoft.AspNetCore.Http;

namespace ActorQuorum.Server.Grpc;

/// <summary>Middleware in front of the gRPC services that enforces limits and records metrics.</summary>
internal sealed class GrpcMiddleware(
    LeaderRequirement leader, RequestLimits limits, MemoryBudget budget, SlowClientGuard clients, ServerInstruments instruments)
{
    private const string StatusHeader = "grpc-status";
    private const string MessageHeader = "grpc-message";

    // gRPC's message for an unhandled exception. The interceptor handles all service exceptions, so it means that the request could
    // not be parsed.
    private const string UnhandledMessage = "Exception was thrown by handler.";

    public async Task InvokeAsync(HttpContext context, RequestDelegate next)
    {
        var startedAt = Stopwatch.GetTimestamp();
        var method = context.GetEndpoint()?.Metadata.GetMetadata<GrpcMethodMetadata>()?.Method;
        var takenBytes = 0;
        try
        {
            var refusal = Status.DefaultSuccess;
            if (method is not null && leader.ShouldReject(context.Request))
            {
                refusal = ErrorTable.NoLeader;
            }
            else if (method?.Type == MethodType.Unary)
            {
                (takenBytes, refusal) = await limits.AdmitAsync(context.Request.BodyReader, context.RequestAborted);
            }
            else if (method is not null)
            {
                takenBytes = budget.TryTake(MemoryBudget.CallBytes) ? MemoryBudget.CallBytes : 0;
                refusal = takenBytes > 0 ? Status.DefaultSuccess : ErrorTable.TooManyRequests;
            }

            if (refusal.StatusCode != StatusCode.OK)
            {
                Refuse(context.Response, refusal);
            }
            else if (method is null or { Type: MethodType.Unary })
            {
                await next(context);
                if (context.Features.Get<LongAnswer>() is { } answer)
                {
                    await clients.WriteAsync(context, answer.Rest);
                }
            }
            else
            {
                await using var supervision = leader.Supervise(context);
                await next(context);
            }

            if (!context.Response.HasStarted && context.Response.Headers[MessageHeader] == UnhandledMessage)
            {
                Refuse(context.Response, ErrorTable.InvalidMessage);
            }
        }
        finally
        {
            budget.Return(takenBytes);
        }

        instruments.RecordCall(
            ServerInstruments.Grpc, method?.FullName, GetStatusCode(context.Response), startedAt,
            method is not (null or { Type: MethodType.Unary }));
    }

    /// <summary>Sends a gRPC Trailers-Only response: the status is in the headers, and there is no body.</summary>
    private static void Refuse(HttpResponse response, Status status)
    {
        response.ContentType = "application/grpc";
        response.Headers[StatusHeader] = ((int)status.StatusCode).ToString(CultureInfo.InvariantCulture);
        response.Headers[MessageHeader] = status.Detail;
    }

    private static StatusCode GetStatusCode(HttpResponse response)
    {
        var trailers = response.HttpContext.Features.Get<Microsoft.AspNetCore.Http.Features.IHttpResponseTrailersFeature>()?.Trailers;
        var status = trailers is not null && trailers.TryGetValue(StatusHeader, out var trailer) ? trailer : response.Headers[StatusHeader];
        return int.TryParse(status, NumberStyles.None, CultureInfo.InvariantCulture, out var code) ? (StatusCode)code : StatusCode.Unknown;
    }
}
