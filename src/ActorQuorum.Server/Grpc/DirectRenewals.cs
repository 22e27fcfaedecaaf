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
/// Answers the first keep-alive of a stream without Grpc.AspNetCore, because many clients open a stream for each one. Everything else goes
/// to <paramref name="general"/>: later keep-alives, and a first one that is unusual, fails or is slow. Repeating it there is harmless.
/// </summary>
internal sealed class DirectRenewals(
    NodeServices node, DirectCalls direct, GrpcMiddleware general, CallDrain drain, ServerInstruments instruments)
{
    private const int PrefixBytes = RequestLimits.FrameHeaderBytes;

    /// <summary>How long the client gets for its request, and for ending the stream. A second keep-alive can wait this long.</summary>
    private static readonly TimeSpan s_clientTime = TimeSpan.FromMilliseconds(20);

    private static readonly TimeSpan s_renewalTime = TimeSpan.FromSeconds(1);

    public async Task HandleAsync(HttpContext context, GrpcRoute route)
    {
        var startedAt = Stopwatch.GetTimestamp();
        var call = HttpCall.Of(context);
        instruments.RecordStart(route.Tally);
        var isOrdinary = direct.IsOrdinary(call, out var timeout) && (timeout == default || timeout > s_renewalTime);
        if (isOrdinary && !drain.Begun.IsCompleted && await TryServeAsync(call, route) is { } code)
            instruments.RecordCall(ServerInstruments.Grpc, route.Method.FullName, code, startedAt, isStream: true);
        else
            await ContinueAsync(context, route, startedAt);
    }

    private static IHeaderDictionary GetTrailers(HttpContext context) =>
        context.Features.GetRequiredFeature<IHttpResponseTrailersFeature>().Trailers;

    /// <summary>Grpc.AspNetCore does the same for a stream, but it cannot do so after the first read.</summary>
    private static void LiftBodyLimits(IFeatureCollection features)
    {
        features.Get<IHttpMinRequestBodyDataRateFeature>()?.MinDataRate = null;
        if (features.Get<IHttpMaxRequestBodySizeFeature>() is { IsReadOnly: false } size) size.MaxRequestBodySize = null;
    }

    /// <summary>Returns null unless the bytes are exactly one short message. It consumes none.</summary>
    private static long? PeekLease(PipeReader body, ReadOnlySequence<byte> bytes)
    {
        try
        {
            return bytes.FirstSpan is [0, 0, 0, 0, var length, ..] && length == bytes.Length - PrefixBytes
                ? LeaseKeepAliveRequest.Parser.ParseFrom(bytes.Slice(PrefixBytes)).ID
                : null;
        }
        finally
        {
            body.AdvanceTo(bytes.Start);
        }
    }

    private static int Write(LeaseKeepAliveResponse answer, PipeWriter writer)
    {
        var sizeBytes = answer.CalculateSize();
        var frame = writer.GetSpan(PrefixBytes + sizeBytes);
        frame[0] = 0;
        BinaryPrimitives.WriteInt32BigEndian(frame[1..], sizeBytes);
        answer.WriteTo(frame.Slice(PrefixBytes, sizeBytes));
        writer.Advance(PrefixBytes + sizeBytes);
        return sizeBytes;
    }

    /// <summary>Returns null if the call has not ended.</summary>
    private async ValueTask<StatusCode?> TryServeAsync(HttpCall call, GrpcRoute route)
    {
        using var memory = node.Streams.TryOpen(call);
        if (memory is null) return null;
        var context = call.Http;
        var body = context.Request.BodyReader;
        using var patience = CancellationTokenSource.CreateLinkedTokenSource(call.Aborted);
        try
        {
            LiftBodyLimits(context.Features);
            patience.CancelAfter(s_clientTime);
            var request = (await body.ReadAsync(patience.Token)).Buffer;
            var requestBytes = (int)request.Length;
            patience.CancelAfter(s_renewalTime);
            if (PeekLease(body, request) is not { } lease) return null;
            if (node.Leases.TryKeepAlive(lease, call, patience.Token) is not { } renewal) return null;
            await ((Task)renewal).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (!renewal.IsCompletedSuccessfully) return null;

            var read = await body.ReadAsync(CancellationToken.None);
            var hasMore = read.Buffer.Length > requestBytes;
            body.AdvanceTo(read.Buffer.GetPosition(requestBytes));
            route.Tally.RecordReceived(requestBytes - PrefixBytes);
            context.Response.ContentType = GrpcMiddleware.ContentType;
            await context.Response.StartAsync(CancellationToken.None);
            route.Tally.RecordSent(Write(await renewal, call.Body));
            if (read.IsCompleted && !hasMore)
            {
                GetTrailers(context).GrpcStatus = "0";
                return StatusCode.OK;
            }

            if (!await node.Clients.WriteAsync(call, rest: default)) return StatusCode.Cancelled;
            if (hasMore) return null;

            // etcd's client now resets the stream. A read would end with an exception, which costs more than the keep-alive.
            patience.CancelAfter(s_clientTime);
            await Task.Delay(Timeout.Infinite, patience.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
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
            ? ContinueAfterAnswerAsync(context, route, startedAt)
            : general.ContinueAsync(context, route, startedAt));

    /// <summary>The general path sets headers again, so it gets spare ones. A refusal in them becomes the trailers.</summary>
    private async Task ContinueAfterAnswerAsync(HttpContext context, GrpcRoute route, long startedAt)
    {
        var response = context.Features.GetRequiredFeature<IHttpResponseFeature>();
        IHeaderDictionary spare = new HeaderDictionary();

        // Kestrel may not have written its own headers yet, so they must stay in place.
        context.Features.Set<IHttpResponseFeature>(new StartedResponse(response) { Headers = spare });
        try
        {
            await general.ContinueAsync(context, route, startedAt);
            if (spare.GrpcStatus.Count == 0) return;
            GetTrailers(context).GrpcStatus = spare.GrpcStatus;
            GetTrailers(context).GrpcMessage = spare.GrpcMessage;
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
