using Akka.Configuration;

namespace ActorQuorum.Configuration;

/// <summary>
/// The default Akka.NET settings of a node's actor system, from the embedded <c>NodeSystem.conf</c>. The user's <c>akka { }</c> section
/// overrides them.
/// </summary>
internal static class AkkaDefaults
{
    private const string Resource = "NodeSystem.conf";

    public static Config Settings { get; } = ConfigurationFactory.ParseString(ReadResource());

    private static string ReadResource()
    {
        using var stream = typeof(AkkaDefaults).Assembly.GetManifestResourceStream(Resource)
            ?? throw new InvalidOperationException($"The embedded resource {Resource} is missing.");
        using var reader = new StreamReader(stream);
        return reader.ReadToEnd();
    }
}
