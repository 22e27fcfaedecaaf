using ActorQuorum.RoleScripting;

namespace ActorQuorum.Tests.Support;

/// <summary>A temporary directory for scripts, with a space in its name.</summary>
internal sealed class ScriptDirectory() : ScratchFolder("role scripts")
{
    /// <summary>Writes an executable file.</summary>
    public override string Write(string name, string text)
    {
        var path = base.Write(name, text);
        if (!OperatingSystem.IsWindows())
            File.SetUnixFileMode(path, UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute);
        return path;
    }

    public RoleScript Script(string body) => RoleScript.Create("on-leader", Write("a script", "#!/bin/sh\n" + body + "\n"))!;
}
