using ActorQuorum.Platform.LocalFiles;

namespace ActorQuorum.Cli.Invocation;

/// <summary>Checks the path of a file that a command will create, before the command does its work.</summary>
internal static class NewFile
{
    /// <exception cref="CommandFailedException">The file cannot be created.</exception>
    public static void Check(string path, bool createsFolder = false)
    {
        if (path.Length == 0) throw CommandFailedException.Usage("FILE is empty.");
        if (OperatingSystem.IsWindows() && WindowsNames.FindProblem(path) is { } problem)
            throw CommandFailedException.Usage($"{path} {problem}.");
        if (Path.Exists(path)) throw CommandFailedException.Usage($"{path} already exists. Choose a new file.");
        if (!createsFolder && Path.GetDirectoryName(path) is [_, ..] folder && !Directory.Exists(folder))
            throw new CommandFailedException($"cannot write {path}: there is no folder {folder}. Create it first.");
    }
}
