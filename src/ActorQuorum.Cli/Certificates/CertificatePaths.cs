using ActorQuorum.Cli.Client;
using ActorQuorum.Client.Transport;
using ActorQuorum.Configuration.Hocon;

namespace ActorQuorum.Cli.Certificates;

/// <summary>The file paths in a folder created by <c>aq certs</c>.</summary>
/// <param name="Folder">The full path of the folder.</param>
internal sealed record CertificatePaths(string Folder)
{
    public const string AuthorityName = "ca";

    /// <summary>The path of the CA certificate.</summary>
    public string Authority => GetCertificatePath(AuthorityName);

    /// <summary>The TLS settings as HOCON. The node name is a substitution, so all nodes can share the same text.</summary>
    public string Settings
    {
        get
        {
            var file = HoconText.Quote(Folder + Path.DirectorySeparatorChar) + "${actorquorum.node.name}";
            var certificate = $"{file}\".crt\"";
            var key = $"{file}\".key\"";
            return $$"""
                actorquorum.server.tls {
                  certificate = {{certificate}}
                  key = {{key}}
                  client-certificates = required
                  authority = {{HoconText.Quote(Authority)}}
                }
                akka.remote.socket.tls {
                  enabled = on
                  certificate { path = {{certificate}}, key = {{key}} }
                  authority.path = {{HoconText.Quote(Authority)}}
                }
                """;
        }
    }

    public static string GetUserFileName(string user) => "user-" + user;

    public string GetCertificatePath(string name) => Path.Combine(Folder, name + ".crt");

    public string GetKeyPath(string name) => Path.Combine(Folder, name + ".key");

    /// <summary>Returns the shell command that exports the TLS environment variables for a user.</summary>
    public string GetExportCommand(string user)
    {
        var file = GetUserFileName(user);
        return $"export {TlsClient.AuthorityVariable}={Authority} "
            + $"{TlsClient.CertificateVariable}={GetCertificatePath(file)} {TlsClient.KeyVariable}={GetKeyPath(file)}";
    }
}
