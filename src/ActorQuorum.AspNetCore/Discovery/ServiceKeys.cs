using System.Text.RegularExpressions;

namespace ActorQuorum.AspNetCore.Discovery;

/// <summary>A replica is the key <c>services/NAME/ID</c>, whose value has its URLs with spaces between them.</summary>
internal static partial class ServiceKeys
{
    public const string Root = "services/";

    public static string GetPrefix(string service) => $"{Root}{service.ToLowerInvariant()}/";

    /// <summary>A name has no other dots, so that the requests to other hosts never depend on the quorum.</summary>
    public static bool IsName(string name) => Name().IsMatch(name) && !name.Equals("localhost", StringComparison.OrdinalIgnoreCase);

    /// <summary>Leaves out what is not an absolute URL, because anyone can write such a key.</summary>
    public static IEnumerable<Uri> ReadAddresses(Bytes value) => value.ToString()
        .Split((char[]?)null, StringSplitOptions.RemoveEmptyEntries)
        .Select(text => Uri.TryCreate(text, UriKind.Absolute, out var url) && url.Host.Length > 0 ? url : null).OfType<Uri>();

    [GeneratedRegex(@"^(_[A-Za-z0-9-]{1,63}\.)?[A-Za-z][A-Za-z0-9_-]{0,62}\z")]
    private static partial Regex Name();
}
