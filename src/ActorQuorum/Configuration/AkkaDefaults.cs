using Akka.Configuration;

namespace ActorQuorum.Configuration;

/// <summary>The settings of <c>NodeSystem.conf</c>, which a file's <c>akka { }</c> section overrides.</summary>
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
