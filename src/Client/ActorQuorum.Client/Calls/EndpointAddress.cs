namespace ActorQuorum.Client.Calls;

/// <summary>Parses and formats the client addresses of nodes, which have the form host:port or https://host:port.</summary>
internal static class EndpointAddress
{
    private const string HttpsPrefix = "https://";

    /// <summary>Normalizes an address to host:port or https://host:port. Returns null if it is invalid.</summary>
    public static string? Parse(string address)
    {
        var url = address.Contains("://", StringComparison.Ordinal) ? address : "http://" + address;
        return Uri.TryCreate(url, UriKind.Absolute, out var uri) && (uri.Scheme == Uri.UriSchemeHttp || uri.Scheme == Uri.UriSchemeHttps)
            && uri.PathAndQuery == "/" && uri.UserInfo.Length == 0 && url.TrimEnd('/').EndsWith($":{uri.Port}", StringComparison.Ordinal)
                ? $"{(uri.Scheme == Uri.UriSchemeHttps ? HttpsPrefix : "")}{uri.Host}:{uri.Port}"
                : null;
    }

    public static string[] Split(string list) => list.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);

    /// <summary>Masks text for use in an error message if it may be a connection string or a URL with a password.</summary>
    public static string HideSecrets(string text) => text.AsSpan().ContainsAny('@', '=') ? "***" : text;

    public static bool IsTls(string address) => address.StartsWith(HttpsPrefix, StringComparison.Ordinal);

    public static string HostAndPort(string address) => IsTls(address) ? address[HttpsPrefix.Length..] : address;
}
