using ActorQuorum.Auth;
using ActorQuorum.KeyValues.Etcd;
using Grpc.Core;

namespace ActorQuorum.Client.Calls;

/// <summary>The credentials and the cached token, shared by all endpoints.</summary>
internal sealed class Login(string name, string password, TimeProvider time)
{
    // How long a token is cached. A node rejects a token that is over five minutes old, unless that node has seen it before.
    private static readonly TimeSpan s_tokenLifetime = TimeSpan.FromMinutes(4);

    private volatile IssuedToken? _issued;

    /// <summary>Null before the first call, or if the cluster does not use authentication.</summary>
    public string? Token => _issued?.Text;

    /// <summary>Returns the token for the next call, or null if the cluster does not use authentication.</summary>
    /// <exception cref="RpcException">The login failed.</exception>
    public async ValueTask<string?> GetTokenAsync(CallInvoker calls, CancellationToken cancellationToken)
    {
        if (_issued is { } cached && time.GetElapsedTime(cached.Timestamp) < s_tokenLifetime) return cached.Text;
        string? token;
        try
        {
            var request = new AuthenticateRequest { Name = name, Password = password };
            using var call = calls.AsyncUnaryCall(
                EtcdMethods.Authenticate, null, new CallOptions(cancellationToken: cancellationToken), request);
            token = (await call.ConfigureAwait(false)).Token;
        }
        catch (RpcException e) when (e.StatusCode == StatusCode.FailedPrecondition)
        {
            token = null;
        }

        _issued = new(token, time.GetTimestamp());
        return token;
    }

    /// <summary>Discards the cached token and returns true if the error means that the client must log in again.</summary>
    public bool ResetIfRejected(string error)
    {
        var isRejected = error == AuthRefusal.BadToken.Error || error == AuthRefusal.OldCredentials.Error
            || error == AuthRefusal.NoUser.Error;
        if (isRejected) _issued = null;
        return isRejected;
    }

    private sealed record IssuedToken(string? Text, long Timestamp);
}

/// <summary>Logs in before the first call to an endpoint, and adds the token to each call.</summary>
internal sealed class LoginHandler(Login login, HttpMessageHandler inner) : DelegatingHandler(inner)
{
    private static readonly string s_loginPath = EtcdMethods.Authenticate.FullName;

    public CallInvoker Calls { get; set; } = null!;

    protected override async Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
    {
        if (request.RequestUri!.AbsolutePath != s_loginPath
            && await login.GetTokenAsync(Calls, cancellationToken).ConfigureAwait(false) is { } token)
            request.Headers.TryAddWithoutValidation("authorization", token);
        return await base.SendAsync(request, cancellationToken).ConfigureAwait(false);
    }
}
