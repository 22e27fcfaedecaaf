namespace ActorQuorum.Client.Calls;

/// <summary>Client addresses: host:port, or https://host:port.</summary>
internal static class EndpointAddress
{
    private const string Tls = "https://";

    /// <summary>Normalizes an address to host:port or https://host:port. Returns null if it is invalid.</summary>
    public static string? Parse(string word)
    {
        var whole = word.Contains("://", StringComparison.Ordinal) ? word : "http://" + word;
        return Uri.TryCreate(whole, UriKind.Absolute, out var uri) && (uri.Scheme == Uri.UriSchemeHttp || uri.Scheme == Uri.UriSchemeHttps)
            && uri.PathAndQuery == "/" && uri.UserInfo.Length == 0 && whole.TrimEnd('/').EndsWith($":{uri.Port}", StringComparison.Ordinal)
                ? $"{(uri.Scheme == Uri.UriSchemeHttps ? Tls : "")}{uri.Host}:{uri.Port}"
                : null;
    }

    public static bool IsTls(string address) => address.StartsWith(Tls, StringComparison.Ordinal);

    public static string HostAndPort(string address) => IsTls(address) ? address[Tls.Length..] : address;
}
