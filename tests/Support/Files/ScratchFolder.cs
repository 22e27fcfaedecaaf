using System.Text;

namespace ActorQuorum.Tests.Support;

/// <summary>A new directory, which is deleted on disposal.</summary>
internal class ScratchFolder : IDisposable
{
    /// <summary>Creates it next to the program, because the system's temporary directory may be a RAM disk.</summary>
    public ScratchFolder(string parent = "scratch")
        : this(Directory.CreateDirectory(System.IO.Path.Combine(AppContext.BaseDirectory, parent, Guid.NewGuid().ToString("n")[..12])))
    {
    }

    private ScratchFolder(DirectoryInfo directory) => Path = directory.FullName;

    public string Path { get; }

    /// <summary>Creates it in the system's temporary directory.</summary>
    public static ScratchFolder InTemp() => new(Directory.CreateTempSubdirectory("actorquorum-"));

    public string GetPath(string name) => System.IO.Path.Combine(Path, name);

    public virtual string Write(string name, string text) => Write(name, Encoding.UTF8.GetBytes(text));

    public string Write(string name, byte[] bytes)
    {
        var path = GetPath(name);
        Directory.CreateDirectory(System.IO.Path.GetDirectoryName(path)!);
        File.WriteAllBytes(path, bytes);
        return path;
    }

    public void Dispose()
    {
        if (Directory.Exists(Path)) Directory.Delete(Path, recursive: true);
    }
}
