namespace ActorQuorum.Tests.Support;

internal static class Repository
{
    public static string Root { get; } = Find();

    /// <summary>The folder of each project in <c>src</c>, by the project's name.</summary>
    public static IReadOnlyDictionary<string, string> SourceProjects => field ??= Directory
        .EnumerateFiles(Path.Combine(Root, "src"), "*.csproj", SearchOption.AllDirectories)
        .ToDictionary(file => Path.GetFileNameWithoutExtension(file), file => Path.GetDirectoryName(file)!);

    /// <summary>Returns the folder of the project that contains a source file. Both paths are relative to the repository.</summary>
    public static string FindProjectOf(string file) => SourceProjects.Values
        .Select(folder => Path.GetRelativePath(Root, folder).Replace('\\', '/'))
        .Single(folder => file.StartsWith(folder + '/', StringComparison.Ordinal));

    private static string Find()
    {
        var directory = new DirectoryInfo(AppContext.BaseDirectory);
        while (directory is not null && !File.Exists(Path.Combine(directory.FullName, "ActorQuorum.sln"))) directory = directory.Parent;
        return directory?.FullName
            ?? throw new DirectoryNotFoundException("No parent directory contains ActorQuorum.sln: run the tests within the repository.");
    }
}
