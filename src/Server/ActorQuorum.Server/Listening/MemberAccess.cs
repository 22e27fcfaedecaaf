using Microsoft.AspNetCore.Http;

namespace ActorQuorum.Server.Listening;

/// <summary>
/// A connection feature that restricts a cluster member whose certificate is not valid as a client certificate. <see cref="ClientTls"/>
/// accepts such a connection, but it has no user and may make only the two calls that joining and <c>aq health</c> need.
/// </summary>
/// <param name="close">Logs the rejection and closes the connection, when any other call arrives.</param>
internal sealed class MemberAccess(Action close)
{
    public static Task FilterAsync(HttpContext context, RequestDelegate next) =>
        context.Features.Get<MemberAccess>() is { } access ? access.ServeAsync(context, next) : next(context);

    private Task ServeAsync(HttpContext context, RequestDelegate next)
    {
        if (context.Request.Path.Value is "/grpc.health.v1.Health/Check" or "/etcdserverpb.Cluster/MemberList") return next(context);
        close();
        context.Abort();
        return Task.CompletedTask;
    }
}
