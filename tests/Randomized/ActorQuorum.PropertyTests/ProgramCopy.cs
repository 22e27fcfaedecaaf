using System.Runtime.InteropServices;

namespace ActorQuorum.PropertyTests;

internal static class ProgramCopy
{
    /// <summary>Replaces a folder with a copy of this program, and returns the path of its assembly.</summary>
    public static string Create(string folder)
    {
        if (Directory.Exists(folder)) Directory.Delete(folder, recursive: true);
        Directory.CreateDirectory(folder);

        // The folder "runtimes" has the native library of SQLite.
        var native = Directory.GetFiles(Path.Combine(AppContext.BaseDirectory, "runtimes", RuntimeInformation.RuntimeIdentifier, "native"));
        foreach (var path in Directory.GetFiles(AppContext.BaseDirectory).Concat(native))
            File.Copy(path, Path.Combine(folder, Path.GetFileName(path)));
        return Path.Combine(folder, Path.GetFileName(typeof(ProgramCopy).Assembly.Location));
    }
}
