namespace ActorQuorum.PropertyTests;

internal static class ProgramCopy
{
    /// <summary>Replaces a folder with a copy of this program, and returns the path of its assembly.</summary>
    public static string Create(string folder)
    {
        if (Directory.Exists(folder)) Directory.Delete(folder, recursive: true);
        Directory.CreateDirectory(folder);
        foreach (var path in Directory.GetFiles(AppContext.BaseDirectory)) File.Copy(path, Path.Combine(folder, Path.GetFileName(path)));
        return Path.Combine(folder, Path.GetFileName(typeof(ProgramCopy).Assembly.Location));
    }
}
