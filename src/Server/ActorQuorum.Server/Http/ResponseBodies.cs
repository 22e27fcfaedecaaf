using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core;

namespace ActorQuorum.Server.Http;

/// <summary>
/// Detects whether a host application's middleware has wrapped the response body, which affects flushing and chunk framing.
/// </summary>
internal static class ResponseBodies
{
    /// <summary>Whether the response body is written directly to Kestrel, with no middleware buffer in between.</summary>
    public static bool WritesToKestrel(this HttpContext context) =>
        context.Features.Get<IHttpResponseBodyFeature>()?.GetType().Assembly == typeof(KestrelServerOptions).Assembly;
}
