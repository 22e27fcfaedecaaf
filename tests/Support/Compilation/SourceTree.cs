using System.Reflection;

namespace ActorQuorum.Tests.Support;

/// <summary>The repository that contains these tests.</summary>
internal static class SourceTree
{
    /// <summary>Reads a project's source files, including generated files, keyed by their path in the repository.</summary>
    public static SortedDictionary<string, string> ReadSources(string project)
    {
        var folder = Path.Combine(Repository.Root, project);
        var configuration = typeof(SourceTree).Assembly.GetCustomAttribute<AssemblyConfigurationAttribute>()!.Configuration;
        var generatedFolder = Path.Combine(folder, "obj", configuration, $"net{Environment.Version.Major}.0");
        var sourceFiles = Directory.EnumerateFiles(folder, "*.cs", SearchOption.AllDirectories)
            .Where(path => !IsBuildOutput(Path.GetRelativePath(folder, path)));
        var sources = new SortedDictionary<string, string>(StringComparer.Ordinal);
        foreach (var path in sourceFiles.Concat(Directory.EnumerateFiles(generatedFolder, "*.cs", SearchOption.AllDirectories)))
            sources.Add(Path.GetRelativePath(Repository.Root, path).Replace('\\', '/'), File.ReadAllText(path).ReplaceLineEndings("\n"));
        return sources;
    }

    private static bool IsBuildOutput(string path) => path.Split('/', '\\')[0] is "obj" or "bin";
}
