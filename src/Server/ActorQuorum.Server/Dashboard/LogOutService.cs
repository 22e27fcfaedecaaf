using ActorQuorum.Commands;
using ActorQuorum.Server.Auth;
using ActorQuorum.Server.Dashboard.Wire;
using ActorQuorum.Server.Errors;
using ActorQuorum.StateMachine.Auth.Stored;
using Grpc.Core;

namespace ActorQuorum.Server.Dashboard;

/// <summary>
/// Ends all of a user's logins on the web page, through the Raft log. A browser has a separate login for the page of each member, so ending
/// only the calling token would leave the others open.
/// </summary>
internal sealed class LogOutService(IQuorumNode node, CallAccess access) : Logins.LoginsBase
{
    public override async Task<LogOutResponse> LogOut(LogOutRequest request, ServerCallContext context)
    {
        // Without authentication there is no user, and no token is valid.
        if (access.GetCaller(context).User is not { } user) return new();
        var change = new AuthChange { Kind = AuthChange.Types.Kind.LogOut, User = user };
        (await node.ProposeAsync(Command.Encode(CommandKind.Auth, change, Caller.Process), context.CancellationToken)).OrThrow();
        return new();
    }
}
