using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Text;
using ActorQuorum.Client.Calls;

namespace ActorQuorum.Client;

/// <summary>Settings of a <see cref="QuorumClient"/>.</summary>
public sealed record QuorumClientOptions
{
    /// <summary>
    /// The nodes' client addresses, in the order in which they are tried: <c>host:port</c>, or <c>https://host:port</c> for TLS. Each
    /// string can contain several addresses, separated by commas.
    /// </summary>
    public required IReadOnlyList<string> Endpoints { get; init; }

    /// <summary>The user to log in as, or null.</summary>
    public string? User { get; init; }

    /// <summary>The password of the user.</summary>
    public string? Password { get; init; }

    /// <summary>A PEM file with the CA that signed the nodes' certificates, or null to use the system trust store.</summary>
    public string? AuthorityFile { get; init; }

    /// <summary>A PEM file with the certificate of this client, or null.</summary>
    public string? CertificateFile { get; init; }

    /// <summary>A PEM file with the private key of the certificate; null if the key is in <see cref="CertificateFile"/>.</summary>
    public string? KeyFile { get; init; }

    /// <summary>The timeout for a request, including retries on other nodes. The default is 10 seconds.</summary>
    public TimeSpan RequestTimeout { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>
    /// Whether the client switches to the leader for writes and linearizable reads. The default is true. If it is false, the client stays
    /// with the first endpoint until a request fails, which suits a nearby node that serves serializable reads.
    /// </summary>
    public bool PrefersLeader { get; init; } = true;

    /// <summary>
    /// Reads the options from their source again, or returns null if they are invalid. The client uses it to pick up changed endpoints and
    /// credentials.
    /// </summary>
    internal Func<QuorumClientOptions?>? ReadAgain { get; init; }

    /// <summary>Pins all clients of one host to the same cluster. If it is null, each client chooses its cluster by itself.</summary>
    internal HomeCluster? Home { get; init; }

    /// <summary>Reads a connection string, such as <c>10.0.0.1:2391,10.0.0.2:2391;User=shop;Password=secret</c>.</summary>
    /// <param name="connectionString"><c>Name=value</c> pairs separated by semicolons. The endpoints can be given without a name.</param>
    /// <returns>The settings.</returns>
    /// <exception cref="ArgumentException">The text is invalid.</exception>
    public static QuorumClientOptions Parse(string connectionString)
    {
        ArgumentNullException.ThrowIfNull(connectionString);
        return ConnectionString.Parse(connectionString);
    }

    /// <summary>Keeps the password out of <see cref="ToString"/>.</summary>
    [SuppressMessage("Style", "IDE0051", Justification = "The generated ToString calls it.")]
    private bool PrintMembers(StringBuilder builder)
    {
        builder.Append(
            CultureInfo.InvariantCulture,
            $"Endpoints = {string.Join(',', Endpoints.Select(EndpointAddress.HideSecrets))}"
            + $", User = {User}, Password = {(Password is null ? "" : "***")}"
            + $", AuthorityFile = {AuthorityFile}, CertificateFile = {CertificateFile}"
            + $", KeyFile = {KeyFile}, RequestTimeout = {RequestTimeout}"
            + $", PrefersLeader = {PrefersLeader}");
        return true;
    }
}
