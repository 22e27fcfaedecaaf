using ActorQuorum.Cli.Invocation;
using ActorQuorum.Client.Transport;

namespace ActorQuorum.Cli.Client;

/// <summary>Loads the certificate and key files specified by command-line options or environment variables.</summary>
internal static class TlsFiles
{
    public static TlsSettingNames Names { get; } = new("--cacert", "--cert", "--key");

    extension(TlsClient)
    {
        public static string AuthorityVariable => "AQ_CACERT";

        public static string CertificateVariable => "AQ_CERT";

        public static string KeyVariable => "AQ_KEY";

        /// <summary>Trusts the machine's certificate authorities and presents no client certificate.</summary>
        public static TlsClient Default => TlsClient.CreateDefault(Names);

        /// <summary>Loads the given files, falling back to the environment variable for each omitted option.</summary>
        /// <returns>Null if no files are specified. In that case, TLS is used only for https:// endpoints.</returns>
        /// <exception cref="CommandFailedException">A file cannot be used.</exception>
        public static TlsClient? Load(string? authority = null, string? certificate = null, string? key = null)
        {
            try
            {
                return TlsClient.Read(
                    authority ?? Variable(TlsClient.AuthorityVariable),
                    certificate ?? Variable(TlsClient.CertificateVariable),
                    key ?? Variable(TlsClient.KeyVariable),
                    Names);
            }
            catch (ArgumentException e)
            {
                throw CommandFailedException.Usage(e.Message, e);
            }
        }
    }

    private static string? Variable(string name) => Environment.GetEnvironmentVariable(name) is { Length: > 0 } value ? value : null;
}
