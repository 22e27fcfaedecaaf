using System.Buffers;
using System.Buffers.Binary;
using System.Diagnostics;
using System.IO.Pipelines;
using ActorQuorum.Etcd;
using ActorQuorum.Server.Http;
using ActorQuorum.Server.Metrics;
using Google.Protobuf;
using Grpc.Core;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core.Features;

namespace ActorQuorum.Server.Grpc;

/// <summary>
/// A fast path that serves the first request of a LeaseKeepAlive stream without Grpc.AspNetCore, because many clients open a new stream for
/// every renewal. Later requests go to <paramref name="standardPath"/>, as does a first request that is unusual, fails or is slow, which is
/// safe because renewals are idempotent.
/// </summary>
internal sealed class KeepAliveFastPath(
    NodeServices node, KeyValueFastPath keyValueFastPath, GrpcMiddleware standardPath, CallDrain drain, ServerInstruments instruments)
{
    private const int PrefixBytes = RequestLimits.FrameHeaderBytes;

    /// <summary>
    /// How long to wait for the client's first request, and later for the client to close the stream. If the client sends a second
    /// keep-alive instead, that keep-alive can be delayed by this much.
    /// </summary>
    private static readonly TimeSpan s_clientTime = TimeSpan.FromMilliseconds(20);

    /// <summary>How long the fast path waits for a renewal before it passes the request to the standard path.</summary>
    private static readonly TimeSpan s_renewalTime = TimeSpan.FromSeconds(1);

    public async Task HandleAsync(HttpContext context, GrpcRoute route)
    {
        var startedAt = Stopwatch.GetTimestamp();
        var call = HttpCall.Of(context);
        instruments.RecordStart(route.Metrics);

        // The fast path does not enforce the client's deadline, so the call must have none, or one that outlasts the wait for the renewal.
        var isEligible = keyValueFastPath.IsEligible(call, out var timeout) && (timeout == default || timeout > s_renewalTime);
        if (isEligible && !drain.Begun.IsCompleted && await TryServeAsync(call, route) is { } code)
            instruments.RecordCall(ServerInstruments.Grpc, route.Method.FullName, code, startedAt, isStream: true);
        else
            await ContinueAsync(context, route, startedAt);
    }

    private static IHeaderDictionary GetTrailers(HttpContext context) =>
        context.Features.GetRequiredFeature<IHttpResponseTrailersFeature>().Trailers;

    /// <summary>
    /// Disables Kestrel's body size and data rate limits. Grpc.AspNetCore does this for streams too, but cannot once the body has been read
    /// from.
    /// </summary>
    private static void LiftBodyLimits(IFeatureCollection features)
    {
        features.Get<IHttpMinRequestBodyDataRateFeature>()?.MinDataRate = null;
        if (features.Get<IHttpMaxRequestBodySizeFeature>() is { IsReadOnly: false } size) size.MaxRequestBodySize = null;
    }

    /// <summary>Returns the requested lease ID without consuming any bytes, or null unless they are exactly one short message.</summary>
    private static long? PeekLease(PipeReader body, ReadOnlySequence<byte> bytes)
    {
        try
        {
            // A gRPC frame begins with a compression flag and a four-byte length, of which only the last byte may be set here.
            return bytes.FirstSpan is [0, 0, 0, 0, var length, ..] && length == bytes.Length - PrefixBytes
                ? LeaseKeepAliveRequest.Parser.ParseFrom(bytes.Slice(PrefixBytes)).ID
                : null;
        }
        finally
        {
            body.AdvanceTo(bytes.Start);
        }
    }

    private static int Write(LeaseKeepAliveResponse response, PipeWriter writer)
    {
        var sizeBytes = response.CalculateSize();
        var frame = writer.GetSpan(PrefixBytes + sizeBytes);
        frame[0] = 0;
        BinaryPrimitives.WriteInt32BigEndian(frame[1..], sizeBytes);
        response.WriteTo(frame.Slice(PrefixBytes, sizeBytes));
        writer.Advance(PrefixBytes + sizeBytes);
        return sizeBytes;
    }

    /// <summary>Returns the call's final status, or null if the standard path must take over.</summary>
    private async ValueTask<StatusCode?> TryServeAsync(HttpCall call, GrpcRoute route)
    {
        using var memory = node.Streams.TryOpen(call);
        if (memory is null) return null;
        var context = call.Http;
        var body = context.Request.BodyReader;
        using var cancellation = CancellationTokenSource.CreateLinkedTokenSource(call.Aborted);
        try
        {
            LiftBodyLimits(context.Features);
            cancellation.CancelAfter(s_clientTime);
            var request = (await body.ReadAsync(cancellation.Token)).Buffer;
            var requestBytes = (int)request.Length;
            cancellation.CancelAfter(s_renewalTime);
            if (PeekLease(body, request) is not { } lease) return null;
            if (node.Leases.TryKeepAlive(lease, call, cancellation.Token) is not { } renewal) return null;
            await ((Task)renewal).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (!renewal.IsCompletedSuccessfully) return null;

            // The renewal has succeeded, so consume the request, which has only been peeked at so far.
            var read = await body.ReadAsync(CancellationToken.None);
            var hasMore = read.Buffer.Length > requestBytes;
            body.AdvanceTo(read.Buffer.GetPosition(requestBytes));
            route.Metrics.RecordReceived(requestBytes - PrefixBytes);
            context.Response.ContentType = GrpcMiddleware.ContentType;
            await context.Response.StartAsync(CancellationToken.None);
            route.Metrics.RecordSent(Write(await renewal, call.Body));
            if (read.IsCompleted && !hasMore)
            {
                GetTrailers(context).GrpcStatus = "0";
                return StatusCode.OK;
            }

            // Flush the response.
            if (!await node.Clients.WriteAsync(call, rest: default)) return StatusCode.Cancelled;
            if (hasMore) return null;

            // etcd's client resets the stream next. Wait for that without reading, because a read would throw an exception, which costs
            // more than the keep-alive.
            cancellation.CancelAfter(s_clientTime);
            await Task.Delay(Timeout.Infinite, cancellation.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            return call.Aborted.IsCancellationRequested ? StatusCode.Cancelled : null;
        }
        catch (Exception error) when (error.IsClientDisconnect(context))
        {
            return StatusCode.Cancelled;
        }
        catch (Exception error) when (error is OperationCanceledException or InvalidProtocolBufferException)
        {
            return null;
        }
    }

    private Task ContinueAsync(HttpContext context, GrpcRoute route, long startedAt) =>
        drain.RunLongGrpcCallAsync(context, isStream: true, () => context.Response.HasStarted
            ? ContinueAfterResponseAsync(context, route, startedAt)
            : standardPath.ContinueAsync(context, route, startedAt));

    /// <summary>
    /// Hands a stream whose response has started to the standard path. That path sets the headers again, so it gets a scratch collection,
    /// and any error status in it is copied to the trailers.
    /// </summary>
    private async Task ContinueAfterResponseAsync(HttpContext context, GrpcRoute route, long startedAt)
    {
        var response = context.Features.GetRequiredFeature<IHttpResponseFeature>();
        IHeaderDictionary scratchHeaders = new HeaderDictionary();

        // Kestrel may not have written its own headers yet, so they must stay in place.
        context.Features.Set<IHttpResponseFeature>(new StartedResponse(response) { Headers = scratchHeaders });
        try
        {
            await standardPath.ContinueAsync(context, route, startedAt);
            if (scratchHeaders.GrpcStatus.Count == 0) return;
            GetTrailers(context).GrpcStatus = scratchHeaders.GrpcStatus;
            GetTrailers(context).GrpcMessage = scratchHeaders.GrpcMessage;
        }
        finally
        {
            context.Features.Set(response);
        }
    }

    private sealed class StartedResponse(IHttpResponseFeature response) : HttpResponseFeature
    {
        public override bool HasStarted => true;

        public override void OnCompleted(Func<object, Task> callback, object state) => response.OnCompleted(callback, state);
    }
}
