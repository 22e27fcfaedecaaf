using ActorQuorum.Configuration.Hocon;
using Akka.Configuration;

namespace ActorQuorum.Configuration.Loading;

/// <summary>
/// Keeps configurations from the first release working, by translating its transport <c>akka.remote.mutual-tls</c> to
/// <c>akka.remote.socket</c> with TLS.
/// </summary>
internal static class LegacyMutualTlsSettings
{
    private const string Transport = "akka.remote.mutual-tls";

    /// <param name="settings">The <c>akka</c> section as Akka has parsed it.</param>
    /// <param name="section">The same section as it was read from the file.</param>
    public static Config Translate(Config settings, HoconObject section)
    {
        if (Find(section, "remote", "enabled-transports") is not HoconArray { Items: [HoconScalar { Text: Transport }] }) return settings;

        // Enable TLS even if the certificate is missing, so that the node fails to start instead of sending plaintext.
        var translated = ConfigurationFactory.ParseString($$"""
            akka.remote {
              enabled-transports = ["akka.remote.socket"]
              socket.tls.enabled = on
              {{Copy("socket.tls.certificate.path", "certificate", "path")}}
              {{Copy("socket.tls.certificate.password", "certificate", "password")}}
              {{Copy("socket.tls.authority.path", "authority", "path")}}
              {{Copy("socket.connection-timeout", "connection-timeout")}}
            }
            """);
        return translated.WithFallback(settings);

        string Copy(string key, params string[] oldPath) =>
            Find(section, ["remote", "mutual-tls", .. oldPath]) is { } value ? $"{key} = {HoconText.Render(value)}" : "";
    }

    private static HoconValue? Find(HoconObject section, params string[] path) =>
        path.Aggregate((HoconValue?)section, (value, key) => (value as HoconObject)?.Fields.GetValueOrDefault(key)?.Value);
}
