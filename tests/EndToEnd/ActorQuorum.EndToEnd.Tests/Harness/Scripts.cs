namespace ActorQuorum.EndToEnd.Tests.Harness;

/// <summary>Creates scripts that record each of their runs. The script directory has a space in its name.</summary>
internal sealed class Scripts : IDisposable
{
    private readonly ScratchFolder _scratch = new();

    public Scripts()
    {
        Skip.If(OperatingSystem.IsWindows(), "These scripts are for a POSIX shell.");
        Directory.CreateDirectory(Folder);
    }

    private string Folder => Path.Combine(_scratch.Path, "role scripts");

    private string LogPath => Path.Combine(Folder, "notes");

    /// <summary>Writes a script that records its name and some variables, and then runs a command.</summary>
    public string Write(string name, string variables, string then = "true")
    {
        var path = Path.Combine(Folder, name);
        File.WriteAllText(path, $"#!/bin/sh\necho \"{name} {variables}\" >> '{LogPath}'\n{then}\n");
        if (!OperatingSystem.IsWindows())
            File.SetUnixFileMode(path, UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute);
        return path;
    }

    /// <summary>The recorded lines, one for each run.</summary>
    public string[] ReadLog() => File.Exists(LogPath) ? File.ReadAllLines(LogPath) : [];

    public Task WaitForLineAsync(string line) =>
        Poll.UntilAsync($"a script records \"{line}\"", () => ReadLog().Contains(line), () => string.Join('\n', ReadLog()));

    public void Dispose() => _scratch.Dispose();
}
