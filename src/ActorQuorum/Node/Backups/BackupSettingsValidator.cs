using ActorQuorum.Configuration;
using ActorQuorum.Platform.Threads;
using ActorQuorum.RoleScripting;

namespace ActorQuorum.Node.Backups;

/// <summary>Validates the backup settings when a node starts, and rejects the mistakes that no retry can fix.</summary>
internal static class BackupSettingsValidator
{
    /// <summary>
    /// The longest that the validation waits for a disk. A slower disk does not delay startup, and the backups report it later.
    /// </summary>
    public static readonly TimeSpan DiskTimeout = TimeSpan.FromSeconds(2);

    /// <summary>Throws if the backup settings cannot work.</summary>
    /// <param name="options">The node's settings.</param>
    /// <param name="time">The clock.</param>
    /// <param name="isFile">Only tests replace this.</param>
    /// <exception cref="IOException">The settings cannot work.</exception>
    public static async Task CheckAsync(NodeOptions options, TimeProvider time, Func<string, bool>? isFile = null)
    {
        if (options.Backup is not { Directory: { } directory } backup) return;
        if (backup.Keep < 1 || backup.Period <= TimeSpan.Zero)
            throw new IOException("backup.keep and backup.period must be above zero.");
        var noDirectory = $"backup.directory must name a directory, but is \"{directory}\".";
        if (string.IsNullOrWhiteSpace(directory)) throw new IOException(noDirectory);
        if (options.Storage == StorageKind.Disk && IsWithin(directory, options.DataDirectory))
            throw new IOException($"backup.directory is inside the data directory {options.DataDirectory}: choose another one.");
        isFile ??= File.Exists;
        var diskCheck = new ReaderThreads()
            .RunAsync(() => isFile(directory) ? noDirectory : ValidateCommand(backup), CancellationToken.None);
        await ((Task)diskCheck).WaitAsync(DiskTimeout, time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (diskCheck.IsCompleted && await diskCheck.ConfigureAwait(false) is { } error) throw new IOException(error);
    }

    /// <summary>Returns why the command cannot run, or null. It blocks on the disk that holds the command.</summary>
    public static string? ValidateCommand(BackupOptions backup) =>
        backup.Command is { } command && ScriptCheck.ValidateUsable(Path.GetFullPath(command)) is { } why
            ? $"backup.command: the program {Path.GetFullPath(command)} {why}"
            : null;

    private static bool IsWithin(string path, string parent)
    {
        var relative = Path.GetRelativePath(parent, path);
        return !Path.IsPathRooted(relative) && relative.Split(Path.DirectorySeparatorChar)[0] != "..";
    }
}
