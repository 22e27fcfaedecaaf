using System.CommandLine;
using ActorQuorum.Cli.Client;
using ActorQuorum.Cli.Invocation;
using ActorQuorum.Client.Transport;

namespace ActorQuorum.Cli.Commands.Options;

/// <summary>The options for TLS, with the names that <c>etcdctl</c> uses.</summary>
internal sealed class TlsOptions : IOptionGroup
{
    private readonly Option<string?> _authority = File(
        "--cacert",
        $"The certificate of the CA that signed the nodes' certificates "
        + $"[default: ${TlsClient.AuthorityVariable}, or the system trust store].");

    private readonly Option<string?> _certificate =
        File("--cert", $"The client certificate [default: ${TlsClient.CertificateVariable}].");

    private readonly Option<string?> _key = File("--key", $"The private key of --cert [default: ${TlsClient.KeyVariable}].");

    public IEnumerable<Symbol> Symbols => [_authority, _certificate, _key];

    /// <summary>Reads the files. Returns null if there are none.</summary>
    /// <exception cref="CommandFailedException">A file cannot be used.</exception>
    public TlsClient? Load(ParseResult parsed) =>
        TlsClient.Load(parsed.GetValue(_authority), parsed.GetValue(_certificate), parsed.GetValue(_key));

    private static Option<string?> File(string name, string description) => new(name) { Description = description, HelpName = "FILE" };
}
