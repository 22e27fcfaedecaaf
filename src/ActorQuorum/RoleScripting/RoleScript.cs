using System.Runtime.InteropServices;
using System.Text;
using ActorQuorum.Platform.ChildProcesses;
using ActorQuorum.Platform.Files;

namespace ActorQuorum.RoleScripting;

/// <summary>An operator's executable that runs when the node gains or loses leadership, or has taken a backup.</summary>
/// <param name="Name">The name in messages, such as <c>on-leader</c>.</param>
/// <param name="Path">The absolute path of the file.</param>
internal sealed record RoleScript(string Name, string Path)
{
    /// <summary>Creates a script, and checks that it can be run.</summary>
    /// <exception cref="UnusableScriptException">The script cannot be run. The message says why, and what to do.</exception>
    public static RoleScript? Create(string name, string? path)
    {
        if (path is null) return null;
        var full = System.IO.Path.GetFullPath(path);
        return ScriptCheck.ValidateUsable(full) is { } why
            ? throw new UnusableScriptException($"{name}: the script {full} {why}")
            : new RoleScript(name, full);
    }
}

/// <summary>Checks at startup that a script can be run, so that problems surface before a failover depends on it.</summary>
internal static partial class ScriptCheck
{
    private const int ExecuteAccess = 1;
    private const int HeadBytes = 256;

    /// <summary>Returns what is wrong with the file and what to do, or null.</summary>
    public static string? ValidateUsable(string path)
    {
        if (Directory.Exists(path)) return "is a directory: specify the file to run.";
        if (!File.Exists(path))
            return "does not exist, or this user cannot see it: "
                + "correct the path (relative paths start at the current directory), or create the file.";
        if (OperatingSystem.IsWindows()) return ValidateForWindows(path);
        return Access(path, ExecuteAccess) == 0 ? ValidateInterpreter(path) : $"is not executable for this user: chmod +x '{path}'";
    }

    /// <summary>Checks that the file has a known extension or is an executable (it begins with "MZ"), which can have any name.</summary>
    public static string? ValidateForWindows(string path) =>
        WindowsCommand.HasKnownExtension(path) || ReadHead(path) is null or [(byte)'M', (byte)'Z', ..]
            ? null
            : "cannot be run on Windows: use a program, or a .cmd, .bat or .ps1 file.";

    /// <summary>Checks the first line, because the kernel cannot start a text file whose interpreter is missing.</summary>
    private static string? ValidateInterpreter(string path)
    {
        if (ReadHead(path) is not { } head) return null;
        if (head.Length == 0) return "is empty: add the commands to run.";
        if (!head.AsSpan().StartsWith("#!"u8))
            return head.Contains((byte)0) ? null : "has no interpreter in its first line: start it with #!/bin/sh or similar.";

        var end = head.IndexOf((byte)'\n');
        if (end < 0) end = head.Length;
        if (head[end - 1] == '\r') return $"has Windows line endings, so its interpreter is not found: sed -i 's/\\r$//' '{path}'";
        var interpreter = Encoding.UTF8.GetString(head, 2, end - 2).Trim().Split(' ', '\t')[0];
        return end == HeadBytes || File.Exists(interpreter)
            ? null
            : $"specifies the interpreter '{interpreter}' in its first line, but this file does not exist: "
                + "install it, or correct the line.";
    }

    /// <summary>Returns the first bytes of the file, or null if it can be run but not read.</summary>
    private static byte[]? ReadHead(string path)
    {
        try
        {
            using var file = File.OpenHandle(path);
            var head = new byte[HeadBytes];
            return head[..RandomAccess.Read(file, head, 0)];
        }
        catch (Exception e) when (e.IsIOError || e is NotSupportedException)
        {
            return null;
        }
    }

    [LibraryImport("libc", EntryPoint = "access", StringMarshalling = StringMarshalling.Utf8)]
    private static partial int Access(string path, int mode);
}

/// <summary>Thrown at startup if a role script cannot be run.</summary>
internal sealed class UnusableScriptException(string message) : IOException(message);
