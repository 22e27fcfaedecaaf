using System.Net;
using ActorQuorum.Etcd;
using ActorQuorum.Server.Calls;
using Grpc.Core;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.Server.Audit;

/// <summary>
/// Writes the audit log: who changed users, roles or members, took a backup or erased data, and who was denied access
/// (docs/operate/audit-log.md). Failures and bulk deletions can be very frequent, so they are rate-limited and summarized once a minute.
/// </summary>
internal sealed class AuditLog(ILogger log, TimeProvider time) : IDisposable
{
    private const int MaxKindsPerMinute = 100;

    private readonly LogFloodLimiter _failures = new(time, MaxKindsPerMinute, log, LogLevel.Warning);
    private readonly LogFloodLimiter _removals = new(time, MaxKindsPerMinute, log, LogLevel.Information);

    /// <summary>
    /// Whether a status means that access was denied. An expired token does not count, because clients then simply log in again.
    /// </summary>
    public static bool IsDenial(StatusCode code, string detail) =>
        code == StatusCode.PermissionDenied || detail is EtcdErrors.Denied or EtcdErrors.NoUser;

    public void OnSuccess(AuditEvent action, ClientCall call, string outcome = "done") =>
        Write(LogLevel.Information, action, outcome, GetUser(call), call.Client);

    /// <summary>Records a failed call if it was a login, was denied, or is an always-audited <see cref="AuditEvent"/>.</summary>
    /// <param name="request">The message, or null if it is a stream or was not parsed.</param>
    /// <param name="call">The call.</param>
    /// <param name="status">The error.</param>
    public void OnFailure(object? request, ClientCall call, Status status)
    {
        // Ignore an anonymous Status call, with which clients test their connection before they log in.
        if (request is StatusRequest && status.Detail == EtcdErrors.NoUser) return;
        if (request is AuthenticateRequest login && status.Detail == EtcdErrors.LoginFailed)
            OnFailure(new("login", $"user {LogText.Quote(login.Name)}"), "wrong user or password", login.Name, call.Client);
        else if (AuditEvent.Of(request, call.Method) is { } action)
            OnFailure(action, $"failed with {LogText.Quote(status.Detail)}", GetUser(call), call.Client);
        else if (IsDenial(status.StatusCode, status.Detail))
            OnDenied(call.Method, call.Trace.Keys ?? LogText.DescribeKeys(call.Trace.Command), GetUser(call), call.Client);
    }

    public void OnDenied(string method, string keys, string? user, IPEndPoint? client) =>
        OnFailure(new("access", $"{LogText.OfMethod(method)} {keys}".TrimEnd()), "denied", user, client);

    /// <summary>Records a token or certificate for a user who does not exist.</summary>
    public void OnUnknownUser(string user, string credentialKind, IPEndPoint? client) =>
        OnFailure(new("login", $"user {LogText.Quote(user)}"), $"its {credentialKind} is for a user who does not exist", user, client);

    public void OnRemoval(AuditEvent action, string outcome, string? user, IPEndPoint? client)
    {
        if (log.IsEnabled(LogLevel.Information) && _removals.ShouldLog(GetKind(action, outcome, user, client), action.Subject))
            Write(LogLevel.Information, action, outcome, user, client);
    }

    public void Dispose()
    {
        _failures.Dispose();
        _removals.Dispose();
    }

    private static string GetKind(AuditEvent action, string outcome, string? user, IPEndPoint? client) =>
        $"{action.Action}: {outcome} (user \"{LogText.Escape(user)}\", from {LogText.HostOf(client)})";

    /// <summary>
    /// Returns the authenticated user, or else the certificate's name, which is known even while authentication is disabled.
    /// </summary>
    private static string? GetUser(ClientCall call) => call.Trace.User ?? call.Certificate?.Name;

    private void OnFailure(AuditEvent action, string outcome, string? user, IPEndPoint? client)
    {
        if (!log.IsEnabled(LogLevel.Warning)) return;
        var kind = GetKind(action, outcome, user, client);
        if (_failures.ShouldLog(kind, action.Subject)) Write(LogLevel.Warning, action, outcome, user, client);
    }

    private void Write(LogLevel level, AuditEvent action, string outcome, string? user, IPEndPoint? client) => log.Log(
        level, "{Action} {Subject}: {Outcome} (user \"{User:l}\", from {Client})",
        action.Action, action.Subject, outcome, LogText.Escape(user), LogText.Of(client));
}
