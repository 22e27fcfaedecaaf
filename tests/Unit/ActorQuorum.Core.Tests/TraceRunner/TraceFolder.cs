namespace ActorQuorum.Core.Tests.TraceRunner;

/// <summary>The directory of the traces in the source tree, where a test run can rewrite them.</summary>
internal static class TraceFolder
{
    public static string Traces { get; } = Path.Combine(Repository.Root, "tests", "Unit", "ActorQuorum.Core.Tests", "traces");

    public static IReadOnlyList<string> Files() => [.. Directory.EnumerateFiles(Traces, "*.txt").Order(StringComparer.Ordinal)];
}
