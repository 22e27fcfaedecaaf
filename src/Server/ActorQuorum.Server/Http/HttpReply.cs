using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using ActorQuorum.Server.Calls;
using Grpc.Core;
using Microsoft.AspNetCore.Http;

namespace ActorQuorum.Server.Http;

/// <summary>
/// A complete, non-streaming HTTP response of the JSON gateway or a monitoring endpoint, with factory methods that match etcd's bodies and
/// status codes.
/// </summary>
internal readonly record struct HttpReply(int HttpStatus, string ContentType, ReadOnlyMemory<byte> Body)
{
    public const string Json = "application/json";

    /// <summary>Like etcd, does not escape characters that are special only in HTML.</summary>
    public static readonly JsonSerializerOptions JsonOptions =
        new() { Encoder = System.Text.Encodings.Web.JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    private const string PlainText = "text/plain; charset=utf-8";

    /// <summary>The Allow header of a 405 response.</summary>
    public string? Allow { get; init; }

    /// <summary>The response for an unknown path, with the same text as in etcd.</summary>
    public static HttpReply NotFound(bool isGatewayPath) =>
        Text(StatusCodes.Status404NotFound, isGatewayPath ? "Not Found\n" : "404 page not found\n");

    public static HttpReply MethodNotAllowed(string? allow) =>
        Text(StatusCodes.Status405MethodNotAllowed, "Method Not Allowed\n") with { Allow = allow };

    public static HttpReply Text(int status, string text) => new(status, PlainText, Encoding.UTF8.GetBytes(text));

    public static HttpReply FromJson(int status, JsonObject body) =>
        new(status, Json, Encoding.UTF8.GetBytes(body.ToJsonString(JsonOptions)));

    /// <summary>The response for a failed call, with the same body and HTTP status as from etcd's gateway.</summary>
    public static HttpReply Failure(Status status, string? reason = null)
    {
        var body = new JsonObject { ["error"] = status.Detail, ["message"] = status.Detail, ["code"] = (int)status.StatusCode };
        if (reason is not null) body["reason"] = reason;
        return FromJson(ToHttpStatus(status.StatusCode), body);
    }

    /// <summary>For short responses only, because there is no timeout for slow clients.</summary>
    public async Task SendAsync(HttpContext context)
    {
        WriteHeaders(context.Response);
        await WriteInPiecesAsync(context, Body);
    }

    /// <summary>
    /// Writes a body in small pieces, so that it is not copied into the connection's buffer faster than the client reads it.
    /// </summary>
    public static async Task WriteInPiecesAsync(HttpContext context, ReadOnlyMemory<byte> body)
    {
        do
        {
            var piece = body[..Math.Min(SlowClientGuard.PieceBytes, body.Length)];
            await context.Response.BodyWriter.WriteAsync(piece, context.RequestAborted);
            body = body[piece.Length..];
        }
        while (!body.IsEmpty);
    }

    public void WriteHeaders(HttpResponse response)
    {
        response.StatusCode = HttpStatus;
        response.Headers.ContentType = ContentType;
        response.Headers.XContentTypeOptions = "nosniff";
        response.Headers.ContentLength = Body.Length;
        if (Allow is not null)
        {
            response.Headers.Allow = Allow;
        }
    }

    /// <summary>Maps a gRPC status code to the HTTP status that etcd's gateway uses.</summary>
    public static int ToHttpStatus(StatusCode code) => code switch
    {
        StatusCode.OK => StatusCodes.Status200OK,
        StatusCode.Cancelled => StatusCodes.Status408RequestTimeout,
        StatusCode.InvalidArgument or StatusCode.OutOfRange or StatusCode.FailedPrecondition => StatusCodes.Status400BadRequest,
        StatusCode.DeadlineExceeded => StatusCodes.Status504GatewayTimeout,
        StatusCode.Unauthenticated => StatusCodes.Status401Unauthorized,
        StatusCode.PermissionDenied => StatusCodes.Status403Forbidden,
        StatusCode.NotFound => StatusCodes.Status404NotFound,
        StatusCode.Aborted => StatusCodes.Status409Conflict,
        StatusCode.ResourceExhausted => StatusCodes.Status429TooManyRequests,
        StatusCode.Unimplemented => StatusCodes.Status501NotImplemented,
        StatusCode.Unavailable => StatusCodes.Status503ServiceUnavailable,
        _ => StatusCodes.Status500InternalServerError,
    };
}
