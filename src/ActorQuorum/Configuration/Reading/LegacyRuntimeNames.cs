namespace ActorQuorum.Configuration.Reading;

/// <summary>
/// Parses the <c>runtime</c> setting, and also accepts the first release's value <c>akka</c>. Every node runs on Akka.NET, so that value
/// means the default runtime.
/// </summary>
internal static class LegacyRuntimeNames
{
    /// <summary>Returns the runtime with a current or former name, or null.</summary>
    public static NodeRuntime? Find(string name) =>
        name.Equals("akka", StringComparison.OrdinalIgnoreCase) ? NodeRuntime.Loop
        : SettingsReader.Runtimes.TryGetValue(name, out var runtime) ? runtime
        : null;
}
