using ActorQuorum.Client.Transport;
using ActorQuorum.Configuration;

namespace ActorQuorum.Joining;

/// <summary>Uses a node's own TLS settings to call a client address of its cluster.</summary>
internal static class OwnCertificates
{
    public static TlsSettingNames Names { get; } = new("server.tls.authority", "server.tls.certificate", "server.tls.key");

    /// <summary>Returns the certificate authorities that may have signed the members' certificates. Null is the system's store.</summary>
    public static IEnumerable<string?> GetAuthorities(NodeOptions options) =>
        new[] { options.Server.Tls?.Authority, options.Akka.GetString("akka.remote.socket.tls.authority.path", null) }
            .Where(path => !string.IsNullOrEmpty(path)).Distinct().Append(null);

    /// <summary>The node's certificate is presented only if the cluster requires one, because its name becomes the user.</summary>
    /// <exception cref="ArgumentException">A file cannot be used.</exception>
    public static TlsClient CreateClient(NodeOptions options, string? authority)
    {
        var own = options.Server.Tls is { ClientCertificates: ClientCertificates.Required } tls ? tls : null;
        return TlsClient.Read(authority, own?.Certificate, own?.Key, Names, own?.Password) ?? TlsClient.CreateDefault(Names);
    }
}
