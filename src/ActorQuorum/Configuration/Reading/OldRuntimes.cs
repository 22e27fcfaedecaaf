namespace ActorQuorum.Configuration.Reading;

/// <summary>Accepts <c>runtime = akka</c> of the first release. Every node runs on Akka.NET, so it means the default runtime.</summary>
internal static class OldRuntimes
{
    /// <summary>Returns the runtime with a current or former name, or null.</summary>
    public static NodeRuntime? Find(string name) =>
        name.Equals("akka", StringComparison.OrdinalIgnoreCase) ? NodeRuntime.Loop
        : SettingsReader.Runtimes.TryGetValue(name, out var runtime) ? runtime
        : null;
}
