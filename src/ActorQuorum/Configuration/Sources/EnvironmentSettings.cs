using System.Collections;
using ActorQuorum.Configuration.Reading;

namespace ActorQuorum.Configuration.Sources;

/// <summary>Reads settings from environment variables as .NET does: <c>ACTORQUORUM__NODE__NAME</c> is <c>node.name</c>.</summary>
internal static class EnvironmentSettings
{
    public const string Prefix = "ACTORQUORUM__";

    /// <summary>Returns the environment variables of this process, sorted by name.</summary>
    public static SortedDictionary<string, string> GetVariables() => new(
        Environment.GetEnvironmentVariables().Cast<DictionaryEntry>()
            .ToDictionary(variable => (string)variable.Key, variable => (string?)variable.Value ?? ""),
        StringComparer.Ordinal);

    public static Setting[] Read(IEnumerable<KeyValuePair<string, string>> variables) =>
    [
        .. from variable in variables
           let path = variable.Key.Split(["__", ":"], StringSplitOptions.None)
           where path.Length > 1 && (KeyNames.AreSame(path[0], ReferenceConfiguration.RootKey) || IsSocket(path))
           select new Setting(path, variable.Value == "null" ? null : variable.Value, new($"variable {variable.Key}", 0)),
    ];

    /// <summary>Whether a path is below <c>akka.remote.socket</c>, the only Akka settings that are read from the environment.</summary>
    private static bool IsSocket(string[] path) => path.Select(KeyNames.Normalize).ToArray() is [AkkaKeys.Root, "remote", "socket", _, ..];
}
