using System.Globalization;
using System.Net;
using Grpc.Core;

namespace ActorQuorum.Client.Transport;

/// <summary>
/// Converts an HTTP response that is not gRPC, from a proxy or a web application, to a gRPC error that keeps the HTTP status in a trailer.
/// The retry logic needs that status, which Grpc.Net.Client would report only as text.
/// </summary>
internal static class NonGrpcResponse
{
    private const string StatusTrailer = "actorquorum-http-status";

    /// <summary>Returns the HTTP status behind an error, or null if the error did not come from a non-gRPC response.</summary>
    public static int? GetHttpStatus(RpcException? error) =>
        int.TryParse(error?.Trailers.GetValue(StatusTrailer), CultureInfo.InvariantCulture, out var status) ? status : null;

    /// <summary>Creates the error for an HTTP status, following gRPC's table in doc/http-grpc-status-mapping.md.</summary>
    public static RpcException ToException(int httpStatus)
    {
        var code = httpStatus switch
        {
            200 => StatusCode.Cancelled,
            400 or 431 => StatusCode.Internal,
            401 => StatusCode.Unauthenticated,
            403 => StatusCode.PermissionDenied,
            404 => StatusCode.Unimplemented,
            429 or 502 or 503 or 504 => StatusCode.Unavailable,
            _ => StatusCode.Unknown,
        };
        var text = httpStatus.ToString(CultureInfo.InvariantCulture);
        return new(new(code, $"the response is not gRPC (HTTP status {text})"), new Metadata { { StatusTrailer, text } });
    }

    /// <summary>If <paramref name="response"/> is not gRPC, replaces its headers with those of a failed gRPC call.</summary>
    public static void ConvertToGrpcError(HttpResponseMessage response)
    {
        if (response.Headers.NonValidated.Contains("grpc-status") || IsGrpc(response)) return;
        var error = ToException((int)response.StatusCode);
        response.Headers.Clear();
        response.Headers.TryAddWithoutValidation("grpc-status", ((int)error.StatusCode).ToString(CultureInfo.InvariantCulture));
        response.Headers.TryAddWithoutValidation("grpc-message", error.Status.Detail);
        response.Headers.TryAddWithoutValidation(StatusTrailer, error.Trailers.GetValue(StatusTrailer));
    }

    private static bool IsGrpc(HttpResponseMessage response) =>
        response.StatusCode == HttpStatusCode.OK && response.Content.Headers.NonValidated.TryGetValues("content-type", out var type)
        && type.ToString().StartsWith("application/grpc", StringComparison.OrdinalIgnoreCase);
}
