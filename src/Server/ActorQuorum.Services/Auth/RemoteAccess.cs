using System.Net;
using ActorQuorum.Configuration;
using ActorQuorum.Node;
using ActorQuorum.Replicas;
using ActorQuorum.Server.Calls;

namespace ActorQuorum.Server.Auth;

/// <summary>
/// Decides whether a server serves other machines, like Redis's protected mode. A server that listens on the network does so only if
/// authentication is enabled, client certificates are required, or <c>server.insecure</c> is set. Otherwise a remote client gets what an
/// anonymous client of a protected cluster gets: the probes, and the member list that a joining node needs.
/// </summary>
internal sealed class RemoteAccess : IDisposable
{
    private readonly IQuorumNode _node;
    private readonly IServedNode? _served;

    /// <summary>Why remote clients are rejected while authentication is disabled. Null if they never are.</summary>
    private readonly NodeProblem? _reason;

    /// <param name="node">The node.</param>
    /// <param name="server">The settings of its server.</param>
    /// <param name="listening">The addresses at which the server serves keys.</param>
    public RemoteAccess(IQuorumNode node, ServerOptions server, IEnumerable<IPEndPoint> listening)
    {
        _node = node;
        _served = IServedNode.Of(node);
        var network = listening.Where(endPoint => !IPAddress.IsLoopback(endPoint.Address)).ToList();
        var requiresCertificates = server.Tls is { ClientCertificates: ClientCertificates.Required, AllowsPlain: false };
        if (network.Count == 0 || requiresCertificates || server.IsInsecure) return;
        _reason = new(
            ProblemKind.RemoteClientsRejected,
            $"{node.Status.Self.Name} rejects clients on other machines, because it listens at {string.Join(", ", network)} without "
            + "authentication or required client certificates.",
            "Add users and run `aq auth enable` on a member's machine, or set server.tls.client-certificates = required. "
            + "To let anyone who can connect read and change all keys, set server.insecure = true.");
        _served?.ReportRemoteAccess(_reason);
    }

    /// <summary>Whether the server currently serves only its own machine.</summary>
    public bool IsClosed => _reason is not null && _served is not { Auth.IsEnabled: true };

    /// <summary>Whether another member may serve remote clients, as far as this node has heard.</summary>
    public bool MayOthersServe
    {
        get
        {
            var status = _node.Status;
            var closed = status.Problems.Where(problem => problem.Is(ProblemKind.RemoteClientsRejected)).Select(problem => problem.Member);
            return status.Members.Select(member => member.Id).Except([status.Self.Id, .. closed]).Any();
        }
    }

    /// <summary>Tests whether a local endpoint is the admin address, which has its own rules and serves no keys.</summary>
    public Func<IPEndPoint?, bool>? IsAdminAddress { get; set; }

    /// <summary>Returns why a call's client is not served, or null if it is.</summary>
    public NodeProblem? FindRejection(ClientCall call) =>
        IsClosed && call.IsRemote && IsAdminAddress?.Invoke(call.Server) != true ? _reason : null;

    public void Dispose()
    {
        if (_reason is not null) _served?.ReportRemoteAccess(null);
    }
}
