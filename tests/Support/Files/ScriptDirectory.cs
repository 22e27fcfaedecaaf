using ActorQuorum.RoleScripting;

namespace ActorQuorum.Tests.Support;

/// <summary>A temporary directory for scripts, with a space in its name.</summary>
internal sealed class ScriptDirectory : IDisposable
{
    private readonly string _folder = Path.Combine(AppContext.BaseDirectory, "role scripts", Guid.NewGuid().ToString("n")[..12]);

    public ScriptDirectory() => Directory.CreateDirectory(_folder);

    public string GetPath(string name) => Path.Combine(_folder, name);

    /// <summary>Writes an executable file.</summary>
    public string Write(string name, string text)
    {
        var path = GetPath(name);
        File.WriteAllText(path, text);
        if (!OperatingSystem.IsWindows())
            File.SetUnixFileMode(path, UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute);
        return path;
    }

    public RoleScript Script(string body) => RoleScript.Create("on-leader", Write("a script", "#!/bin/sh\n" + body + "\n"))!;

    public void Dispose() => Directory.Delete(_folder, recursive: true);
}
