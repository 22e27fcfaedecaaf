namespace ActorQuorum.Configuration.Hocon;

/// <summary>Tells which values must never be printed.</summary>
internal static class Secrets
{
    private static readonly string[] Words = ["password", "secret", "token", "credential", "connection-string"];

    public static bool IsSecret(string key) => Words.Any(word => key.Contains(word, StringComparison.OrdinalIgnoreCase));
}
