namespace ActorQuorum.Configuration.Hocon;

/// <summary>
/// Recognizes configuration keys that hold secrets, so that their values are left out of error messages and listings of the settings.
/// </summary>
internal static class Secrets
{
    private static readonly string[] Words = ["password", "secret", "token", "credential", "connection-string"];

    public static bool IsSecret(string key) =>
        key is not ("token-idle-time" or "token-max-age") && Words.Any(word => key.Contains(word, StringComparison.OrdinalIgnoreCase));
}
