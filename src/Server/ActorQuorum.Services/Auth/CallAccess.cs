using System.Collections.Frozen;
using System.Net;
using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.Node;
using ActorQuorum.Server.Audit;
using ActorQuorum.Server.Calls;
using ActorQuorum.Server.Errors;
using ActorQuorum.StateMachine.Auth;
using ActorQuorum.StateMachine.Operations;
using ActorQuorum.Stores;
using Grpc.Core;

namespace ActorQuorum.Server.Auth;

/// <summary>
/// Authentication and authorization for client calls. It identifies the user from a token or a client certificate, and authorizes the calls
/// that the replicated state machine does not check itself, such as administration, watches and local reads. While authentication is
/// disabled, it rejects only administrative calls from other machines.
/// </summary>
internal sealed class CallAccess(
    IQuorumNode node, TimeProvider time, Func<IPEndPoint?, bool>? isAdminAddress = null, AuditLog? audit = null,
    StartupGate? startup = null)
{
    private const string Bearer = "Bearer ";

    /// <summary>Uses UNAVAILABLE, because clients then reopen the stream and can log in again.</summary>
    private static readonly Status s_needsNewLogin =
        new(StatusCode.Unavailable, "actorquorum: this stream needs a new login, so open it again");

    private static readonly Status s_removed = ErrorTable.TryAgain(
        "this node was removed from its cluster, so it cannot verify users. "
        + "Use another member. To run `aq solo`, `aq recover` or `aq reset`, stop this node first");

    private static readonly FrozenDictionary<string, Rule>.AlternateLookup<ReadOnlySpan<char>> s_services = new Dictionary<string, Rule>
    {
        ["/etcdserverpb.KV"] = Rule.Data,
        ["/etcdserverpb.Watch"] = Rule.Data,
        ["/etcdserverpb.Lease"] = Rule.Data,
        ["/v3lockpb.Lock"] = Rule.Data,
        ["/v3electionpb.Election"] = Rule.Data,
        ["/actorquorum.v1.Writes"] = Rule.Data,
        ["/actorquorum.v1.Calls"] = Rule.Data,
        ["/actorquorum.v1.Locks"] = Rule.Data,
        ["/actorquorum.v1.Logins"] = Rule.AnyUser,
        ["/actorquorum.v1.Overview"] = Rule.AnyUser,
        ["/actorquorum.v1.Revisions"] = Rule.Root,
        ["/etcdserverpb.Auth"] = Rule.UserChange,
        ["/etcdserverpb.Cluster"] = Rule.MemberChange,
    }.ToFrozenDictionary(StringComparer.Ordinal).GetAlternateLookup<ReadOnlySpan<char>>();

    private readonly IServedNode? _node = IServedNode.Of(node);

    private enum Rule
    {
        /// <summary>
        /// The default. Only root may call the method. While authentication is disabled, the call must come from the node's own
        /// machine.
        /// </summary>
        Administration = 0,

        /// <summary>
        /// Like <see cref="Administration"/>, but the service makes the check by calling <see cref="CheckWithCurrentUsersAsync"/>.
        /// </summary>
        MemberChange,

        /// <summary>
        /// Like <see cref="Administration"/>, but allowed at the client address even if a separate admin address exists. Both this class
        /// and the state machine check the call: the state machine alone would permit everything while authentication is disabled, and this
        /// class alone might use stale users.
        /// </summary>
        UserChange,

        Root,

        AnyUser,

        /// <summary>The service checks the call itself, if necessary.</summary>
        CheckedByService,

        /// <summary>A key, lease or lock operation, which the state machine authorizes.</summary>
        Data,
    }

    /// <summary>The users and roles as this node currently knows them.</summary>
    public AuthState State => _node?.Auth ?? AuthState.Initial;

    public AuthTokens Tokens { get; init; } = new(time);

    public ClusterRequirement Cluster { get; } = new(node);

    public bool AllowsRemoteAdministration { get; init; }

    /// <summary>
    /// Identifies the authentication errors that the client should retry, because this node is starting and may have stale users. Get this
    /// value before checking a call, because the node may finish starting between the check and the response.
    /// </summary>
    public StartupRejections StartupRejections => new(IsStarting ? State : null);

    private bool IsStarting => startup is { IsStarting: true };

    /// <summary>Whether a method works on keys, leases or locks.</summary>
    public static bool IsDataCall(string method) => GetRule(null, method) == Rule.Data;

    public static bool IsLogin(IMethod method) => method.FullName == "/etcdserverpb.Auth/Authenticate";

    /// <summary>Returns the authenticated user, to be included in the command or query.</summary>
    /// <exception cref="RpcException">The token is invalid.</exception>
    public Caller GetCaller(ServerCallContext context) => GetCaller(State, context);

    /// <summary>Whether authentication is enabled and the request has neither a valid token nor a user's certificate.</summary>
    public bool NeedsLogin(ClientCall call)
    {
        var auth = State;
        if (!auth.IsEnabled) return false;
        if (FindToken(call) is { } token) return Tokens.Find(auth, token) is null;
        return call.Certificate is not { } certificate || !auth.Users.ContainsKey(certificate.Name);
    }

    /// <summary>Checks a call before it reaches its service.</summary>
    /// <param name="request">The message, or null for a stream of messages.</param>
    /// <param name="context">The call.</param>
    /// <exception cref="RpcException">The call is rejected.</exception>
    public void Check(object? request, ServerCallContext context)
    {
        Cluster.Check(ClientCall.Of(context));

        // Opening a write session (which deduplicates retried writes) needs no check. The response contains only a log index, and clients
        // need a session at both the client address and the admin address.
        if (request is OpenSessionRequest) return;
        var rule = GetRule(request, context.Method);
        if (isAdminAddress is not null) CheckAddress(rule, isAdminAddress(ClientCall.Of(context).Server));
        var auth = State;

        // A removed member receives no more log entries, so it would keep accepting a user who has since been deleted. It therefore serves
        // only the member list, which needs no user.
        if (auth.IsEnabled && _node!.View is { SeemsRemoved: true } && request is not MemberListRequest) throw s_removed.ToException();
        switch (rule)
        {
            case Rule.Administration:
            case Rule.UserChange:
                CheckAdministration(auth, context);
                break;
            case Rule.Root:
                ThrowIf(AccessRules.CheckRoot(auth, GetCaller(auth, context)));
                break;
            case Rule.AnyUser:
                ThrowIf(AccessRules.CheckUser(auth, GetCaller(auth, context)));
                break;
        }
    }

    /// <summary>
    /// Authorizes a change to members or alarms, which the state machine does not check. A linearizable read comes first, because a node
    /// that is behind does not know the users yet.
    /// </summary>
    /// <exception cref="RpcException">The caller is not root, or there are no users and the call comes from another machine.</exception>
    public async Task CheckWithCurrentUsersAsync(ServerCallContext context)
    {
        await node.QueryAsync(ReadProbe.Barrier, Consistency.Linearizable, context.CancellationToken);
        CheckAdministration(State, context);
    }

    /// <summary>Checks that the caller is authenticated, if authentication is enabled.</summary>
    /// <exception cref="RpcException">The caller is not a user.</exception>
    public void CheckUser(in Caller caller) => ThrowIf(AccessRules.CheckUser(State, caller));

    /// <summary>Checks whether the user of a call may read all keys of an interval, for example to watch them.</summary>
    /// <returns>The reason for a rejection, or null if the read is permitted.</returns>
    /// <exception cref="RpcException">The token is invalid.</exception>
    public Rejection? CheckRead(ServerCallContext context, KeyInterval keys)
    {
        var auth = State;
        return AccessRules.CheckKeys(auth, GetCaller(auth, context), KeyAccess.Read, keys);
    }

    /// <summary>Returns the current record of the call's user, or null if there is none.</summary>
    /// <exception cref="RpcException">The token is invalid.</exception>
    public AuthUser? FindUser(ServerCallContext context)
    {
        var auth = State;
        return auth.Users.GetValueOrDefault(GetCaller(auth, context).User ?? "");
    }

    /// <summary>
    /// Rechecks an open stream before it sends more data. A stream survives the expiry of its token, but not a password change or the loss
    /// of its permission.
    /// </summary>
    /// <param name="initialUser">The user at the start of the stream, or null if authentication was disabled then.</param>
    /// <param name="keys">The keys that the stream reads.</param>
    /// <exception cref="RpcException">The stream may no longer read these keys.</exception>
    public void CheckStream(AuthUser? initialUser, KeyInterval keys)
    {
        var auth = State;
        if (!auth.IsEnabled) return;
        if (initialUser is null) throw s_needsNewLogin.ToException();
        if (!auth.Users.TryGetValue(initialUser.Name, out var user)) throw AuthRejection.BadToken.ToException();
        if (!user.PasswordHash.Span.SequenceEqual(initialUser.PasswordHash.Span)) throw s_needsNewLogin.ToException();
        if (!auth.Permits(user, KeyAccess.Read, keys))
            throw IsStarting ? StartupRejections.Starting.ToException() : AuthRejection.Denied.ToException();
    }

    public static void ThrowIf(Rejection? rejection)
    {
        if (rejection is not null) throw rejection.ToException();
    }

    /// <summary>
    /// Returns the rule of the method's service, unless the type of the request has its own. Services that are not listed get
    /// <see cref="Rule.Administration"/>.
    /// </summary>
    private static Rule GetRule(object? request, string method)
    {
        s_services.TryGetValue(method.AsSpan(0, Math.Max(0, method.LastIndexOf('/'))), out var rule);
        return rule == Rule.Data ? rule : request switch
        {
            StatusRequest or AlarmRequest { Action: AlarmRequest.Types.AlarmAction.Get } => Rule.AnyUser,
            HashRequest or HashKVRequest or DefragmentRequest => Rule.Root,
            MemberListRequest or AuthenticateRequest or AuthStatusRequest => Rule.CheckedByService,
            AuthUserGetRequest or AuthUserListRequest or AuthRoleGetRequest or AuthRoleListRequest => Rule.CheckedByService,
            _ => rule,
        };
    }

    private static void CheckAddress(Rule rule, bool isAdmin)
    {
        if (isAdmin && rule == Rule.Data)
            throw PermissionDenied("this address serves only administrative calls and metrics. Use the client address");
        if (!isAdmin && rule is Rule.Administration or Rule.MemberChange)
            throw PermissionDenied(
                "this node serves administrative calls at another address: see server.admin-address in its configuration");
    }

    private static RpcException PermissionDenied(string reason) => ErrorTable.Failure(StatusCode.PermissionDenied, reason);

    /// <summary>
    /// etcd's Go client sends <c>token</c>, and other clients send <c>authorization</c>. etcd's JSON gateway also accepts
    /// <c>grpc-metadata-token</c>.
    /// </summary>
    private static string? FindToken(ClientCall call)
    {
        var token = call.GetHeader("token");
        if (token.Count == 0) token = call.GetHeader("authorization");
        if (token.Count == 0) token = call.GetHeader("grpc-metadata-token");
        return token.Count == 0 ? null : RemoveScheme(token.ToString());
    }

    private static string RemoveScheme(string token) => token.StartsWith(Bearer, StringComparison.Ordinal) ? token[Bearer.Length..] : token;

    private void CheckAdministration(AuthState auth, ServerCallContext context)
    {
        if (auth.IsEnabled) ThrowIf(AccessRules.CheckRoot(auth, GetCaller(auth, context)));
        else if (!AllowsRemoteAdministration && ClientCall.Of(context).IsRemote)
            throw PermissionDenied(
                "while there are no users, administrative calls work only on the node's own machine. "
                + "Run the command there, with only this node in --endpoints, or enable authentication");
    }

    private Caller GetCaller(AuthState auth, ServerCallContext context)
    {
        if (!auth.IsEnabled) return default;
        var call = ClientCall.Of(context);
        var caller = Authenticate(auth, call);
        call.Trace.User = caller.User;
        return caller;
    }

    private Caller Authenticate(AuthState auth, ClientCall call)
    {
        if (FindToken(call) is not { } token) return GetCertificateCaller(auth, call);
        if (Tokens.Find(auth, token) is { } caller) return caller;
        if (AuthTokens.ReadUser(token) is { } name && !auth.Users.ContainsKey(name) && !IsStarting)
            audit?.OnUnknownUser(name, "token", call.Client);
        throw AuthRejection.BadToken.ToException();
    }

    /// <summary>Returns the user named in the client certificate. As in etcd, this applies only to calls without a token.</summary>
    private Caller GetCertificateCaller(AuthState auth, ClientCall call)
    {
        if (call.Certificate is not { } certificate) return default;
        if (auth.Users.TryGetValue(certificate.Name, out var user)) return user.ToCaller();
        if (!IsStarting) audit?.OnUnknownUser(certificate.Name, "certificate", call.Client);
        throw AuthRejection.Denied.ToException();
    }
}
