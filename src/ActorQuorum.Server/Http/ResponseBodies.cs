using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core;

namespace ActorQuorum.Server.Http;

internal static class ResponseBodies
{
    /// <summary>Whether the response goes straight to Kestrel. A host's middleware can put a buffer in between.</summary>
    public static bool WritesToKestrel(this HttpContext context) =>
        context.Features.Get<IHttpResponseBodyFeature>()?.GetType().Assembly == typeof(KestrelServerOptions).Assembly;
}
