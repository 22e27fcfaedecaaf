using ActorQuorum.Server.Grpc;
using ActorQuorum.Server.Http;
using Grpc.Core;
using Microsoft.AspNetCore.Authorization;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;

namespace ActorQuorum.Server.Endpoints;

/// <summary>
/// Closes a mapped endpoint to everybody until the application has said who may use it. Neither its default policy nor its fallback
/// policy would be a safe choice, because they usually admit every signed-in user, such as each customer of a shop.
/// </summary>
internal static class EndpointAuthorization
{
    private static readonly Status s_undecided = new(
        StatusCode.PermissionDenied,
        "actorquorum: the application has not said who may use this endpoint. "
        + "Call RequireAuthorization or AllowAnonymous on the result of MapActorQuorum or MapActorQuorumDashboard");

    /// <summary>Rejects all requests unless the endpoint has an authorization policy, or allows anonymous callers.</summary>
    /// <remarks><c>RequireHost</c> does not count, because the client chooses the <c>Host</c> header.</remarks>
    public static IEndpointConventionBuilder RejectUnlessAuthorized(this IEndpointConventionBuilder builder)
    {
        builder.Finally(endpoint =>
        {
            if (!endpoint.Metadata.Any(DecidesAccess)) endpoint.RequestDelegate = RejectAsync;
        });
        return builder;
    }

    private static bool DecidesAccess(object metadata) =>
        metadata is IAllowAnonymous or IAuthorizeData or AuthorizationPolicy or IAuthorizationRequirementData;

    private static async Task RejectAsync(HttpContext context)
    {
        if (GrpcMiddleware.IsGrpc(context.Request)) GrpcMiddleware.Reject(context.Response, s_undecided);
        else await HttpReply.Failure(s_undecided).SendAsync(context);
    }
}
