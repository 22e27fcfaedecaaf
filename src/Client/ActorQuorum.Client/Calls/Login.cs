using System.Diagnostics;
using ActorQuorum.Client.Transport;
using ActorQuorum.Etcd;
using ActorQuorum.Scheduling;
using Grpc.Core;

namespace ActorQuorum.Client.Calls;

/// <summary>
/// A client's credentials and its cached authentication token, shared by all its endpoints. It logs in on demand with etcd's
/// <c>Authenticate</c> call, and concurrent calls to one endpoint wait for the same login.
/// </summary>
internal sealed class Login(string name, string password, TimeProvider time)
{
    // How long a token is cached. It is renewed before it is five minutes old, because after a failover the next node would reject an older
    // token that it has never seen.
    private static readonly TimeSpan s_tokenLifetime = TimeSpan.FromMinutes(4);

    // A login has its own deadline, because it serves all waiting calls. Each call stops waiting at its own deadline.
    private static readonly TimeSpan s_timeout = TimeSpan.FromMinutes(1);

    private static readonly TimeSpan s_slowLoginThreshold = TimeSpan.FromSeconds(1);

    private readonly Lock _gate = new();

    // Each endpoint has its own login in progress, so that a hung node does not block the calls to other nodes.
    private readonly Dictionary<CallInvoker, Attempt> _pending = [];
    private volatile AuthenticateRequest _credentials = new() { Name = name, Password = password };
    private volatile IssuedToken? _issued;
    private long _count;

    public string Name => _credentials.Name;

    /// <summary>
    /// Returns the current options, or null. Each login uses their user and password if they name a user, so that credentials can be
    /// rotated.
    /// </summary>
    public Func<QuorumClientOptions?>? ReadOptions { get; init; }

    /// <summary>The cached token. Null before the first login, or if the cluster does not use authentication.</summary>
    public string? Token => _issued?.Text;

    /// <summary>The number of successful logins.</summary>
    public long LoginCount => Interlocked.Read(ref _count);

    private IssuedToken? UnexpiredToken => _issued is { } issued && time.GetElapsedTime(issued.Timestamp) < s_tokenLifetime ? issued : null;

    /// <summary>Returns a login with the same credentials and no token, for use with another cluster.</summary>
    public Login Copy() => new(_credentials.Name, _credentials.Password, time);

    /// <summary>
    /// Whether a gRPC method needs a token. A health check does not, because it must work on a node that cannot log anyone in.
    /// </summary>
    public static bool IsNeededFor(string method) =>
        method != EtcdMethods.Authenticate.FullName && method != "/grpc.health.v1.Health/Check";

    /// <summary>Returns the token for the next call, or null if the cluster does not use authentication.</summary>
    /// <remarks>
    /// If the login is rejected, <paramref name="isForeignNode"/> checks whether the node belongs to a foreign cluster, which is then
    /// reported instead.
    /// </remarks>
    /// <exception cref="RpcException">The login failed.</exception>
    public ValueTask<string?> GetTokenAsync(
        CallInvoker calls, Func<CallOptions, Task<bool>> isForeignNode, CancellationToken cancellationToken)
    {
        if (UnexpiredToken is { } cached) return new(cached.Text);
        lock (_gate)
        {
            if (UnexpiredToken is { } fresh) return new(fresh.Text);
            if (!_pending.TryGetValue(calls, out var login))
                _pending[calls] = login = new(Scheduler.Run(() => LogInAsync(calls, isForeignNode)), time.GetTimestamp());
            return new(login.Token.WaitAsync(cancellationToken));
        }
    }

    public AuthenticateRequest ReadCredentials()
    {
        if (ReadOptions?.Invoke() is { User: { } user } current) _credentials = new() { Name = user, Password = current.Password ?? "" };
        return _credentials;
    }

    public void CacheToken(string? token)
    {
        lock (_gate)
        {
            _issued = new(token, time.GetTimestamp());
            Interlocked.Increment(ref _count);
        }
    }

    public bool IsPendingOn(CallInvoker calls)
    {
        lock (_gate) return _pending.ContainsKey(calls);
    }

    /// <summary>
    /// Abandons a slow login that is in progress, which may be stuck on a hung node, so that the next call starts a new one.
    /// </summary>
    public void AbandonSlowAttempt(CallInvoker calls)
    {
        lock (_gate)
            if (_pending.TryGetValue(calls, out var login) && time.GetElapsedTime(login.StartedAt) >= s_slowLoginThreshold)
                _pending.Remove(calls);
    }

    /// <summary>Discards the cached token and returns true if the error means that the client must log in again.</summary>
    /// <param name="error">The error of a call.</param>
    /// <param name="countAtStart"><see cref="LoginCount"/> when the call began. The token of a later login is kept.</param>
    public bool ResetIfRejected(string error, long countAtStart = long.MaxValue)
    {
        if (!EtcdErrors.NeedsLogin(error)) return false;
        lock (_gate)
            if (LoginCount <= countAtStart)
                _issued = null;
        return true;
    }

    private async Task<string?> LogInAsync(CallInvoker calls, Func<CallOptions, Task<bool>> isForeignNode)
    {
        Activity.Current = null;
        try
        {
            var token = await AuthenticateAsync(calls, isForeignNode).AnyContext();
            CacheToken(token);
            return token;
        }
        finally
        {
            lock (_gate) _pending.Remove(calls);
        }
    }

    private async Task<string?> AuthenticateAsync(CallInvoker calls, Func<CallOptions, Task<bool>> isForeignNode)
    {
        var options = new CallOptions(deadline: Scheduler.UtcNow + s_timeout);
        try
        {
            using var call = calls.AsyncUnaryCall(EtcdMethods.Authenticate, null, options, ReadCredentials());
            return (await call.ResponseAsync.AnyContext()).Token;
        }
        catch (RpcException e) when (e.StatusCode is StatusCode.FailedPrecondition or StatusCode.InvalidArgument)
        {
            if (await isForeignNode(options).AnyContext()) throw Endpoint.OtherCluster();

            // InvalidArgument means wrong credentials, and FailedPrecondition means that authentication is disabled.
            if (e.StatusCode == StatusCode.InvalidArgument) throw;
            return null;
        }
        catch (RpcException e) when (e.Status.DebugException is not null
            || e.StatusCode is StatusCode.Unavailable or StatusCode.Cancelled or StatusCode.DeadlineExceeded or StatusCode.Internal)
        {
            throw new RpcException(new Status(StatusCode.Unavailable, e.Status.Detail, new LoginInterruptedException(e)));
        }
    }

    private sealed record Attempt(Task<string?> Token, long StartedAt);

    private sealed record IssuedToken(string? Text, long Timestamp);
}

/// <summary>Marks a call that was never sent, because its login failed for a temporary reason.</summary>
internal sealed class LoginInterruptedException(RpcException cause) : Exception(cause.Status.Detail, cause);
