namespace ActorQuorum.Tests.Support;

internal static class Repository
{
    public static string Root { get; } = Find();

    private static string Find()
    {
        var directory = new DirectoryInfo(AppContext.BaseDirectory);
        while (directory is not null && !File.Exists(Path.Combine(directory.FullName, "ActorQuorum.sln"))) directory = directory.Parent;
        return directory?.FullName
            ?? throw new DirectoryNotFoundException("No parent directory contains ActorQuorum.sln: run the tests within the repository.");
    }
}
