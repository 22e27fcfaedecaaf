using System.Text.RegularExpressions;

namespace ActorQuorum.AspNetCore.Discovery;

/// <summary>
/// The key layout of ASP.NET Core service discovery. Each replica is registered as the key <c>services/NAME/ID</c>, whose value is its URLs
/// separated by spaces.
/// </summary>
internal static partial class ServiceKeys
{
    public const string Root = "services/";

    public static string GetPrefix(string service) => $"{Root}{service.ToLowerInvariant()}/";

    /// <summary>
    /// Whether a host name can be a service name. Dots are allowed only after an endpoint prefix such as <c>_grpc.</c>, so that requests to
    /// ordinary hosts never depend on ActorQuorum.
    /// </summary>
    public static bool IsName(string name) => Name().IsMatch(name) && !name.Equals("localhost", StringComparison.OrdinalIgnoreCase);

    /// <summary>
    /// Parses a registration's value. It skips text that is not an absolute URL, because any client can write these keys.
    /// </summary>
    public static IEnumerable<Uri> ReadAddresses(Bytes value) => value.ToString()
        .Split((char[]?)null, StringSplitOptions.RemoveEmptyEntries)
        .Select(text => Uri.TryCreate(text, UriKind.Absolute, out var url) && url.Host.Length > 0 ? url : null).OfType<Uri>();

    [GeneratedRegex(@"^(_[A-Za-z0-9-]{1,63}\.)?[A-Za-z][A-Za-z0-9_-]{0,62}\z")]
    private static partial Regex Name();
}
