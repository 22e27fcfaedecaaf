namespace ActorQuorum.Platform.Files;

internal static class FileSystemExtensions
{
    /// <summary>Returns the names of the files in a directory, or none if the directory does not exist.</summary>
    public static IReadOnlyList<string> ListIfExists(this IFileSystem files, string directory)
    {
        try
        {
            return files.List(directory);
        }
        catch (DirectoryNotFoundException)
        {
            return [];
        }
    }
}
