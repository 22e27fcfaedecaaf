using ActorQuorum.Tls;

namespace ActorQuorum.Platform.Certificates;

/// <summary>The TLS settings of the client port or the peer port, in the common form that <see cref="PortTls"/> loads.</summary>
internal sealed class PortTlsSettings
{
    /// <summary>The name of the configuration section, for messages.</summary>
    public required string Section { get; init; }

    public required HandshakeRules Handshake { get; init; }

    public required FileSetting Certificate { get; init; }

    public string? KeyPath { get; init; }

    public string? Password { get; init; }

    public FileSetting? Authority { get; init; }

    public FileSetting? RevocationList { get; init; }

    public IReadOnlyList<string> CommonNames { get; init; } = [];

    public IReadOnlyList<string> HostNames { get; init; } = [];

    /// <summary>The host that the other members dial. Null for the client port.</summary>
    public string? PeerHost { get; init; }
}

/// <summary>A setting that names a file.</summary>
internal sealed record FileSetting(string Name, string Path)
{
    /// <summary>Reads the file, and names the setting in any error.</summary>
    /// <exception cref="IOException">The file cannot be used.</exception>
    public T Read<T>(Func<string, T> read)
    {
        try
        {
            return read(Path);
        }
        catch (Exception cause) when (CertificateFile.IsUnreadable(cause))
        {
            // Omit the inner exception, because Akka wraps this exception and only the innermost message is displayed.
            throw new IOException($"{Name} cannot be read from \"{Path}\": {cause.Message}");
        }
    }
}
