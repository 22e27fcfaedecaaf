using Microsoft.AspNetCore.Http;

namespace ActorQuorum.Server.Listening;

/// <summary>
/// Marks the connection of a member whose certificate the rules for clients refuse. It has no user, and serves only the calls that
/// joining and <c>aq health</c> need.
/// </summary>
/// <param name="close">Logs the refusal, and closes the connection.</param>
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
