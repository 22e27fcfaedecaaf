using System.CommandLine;
using ActorQuorum.Cli.Client;
using ActorQuorum.Cli.Invocation;
using ActorQuorum.Cli.Offline;
using ActorQuorum.Client.Calls;
using ActorQuorum.DataDirectories.EtcdSnapshots;
using ActorQuorum.DataDirectories.Offline;
using ActorQuorum.Platform.LocalFiles;

namespace ActorQuorum.Cli.Commands.Clusters;

/// <summary>
/// <c>aq snapshot export</c>: converts an ActorQuorum backup into a snapshot that etcd can restore. The output is built in a temporary
/// folder, <c>FILE.part</c>, and is renamed only when it is complete and flushed.
/// </summary>
internal static class SnapshotExportCommand
{
    private const int MemoryBytes = 16 << 20;
    private const int BufferBytes = 64 << 10;
    private const string LockName = "export.lock";

    public static Command Build()
    {
        var backup = new Argument<string>("BACKUP") { Description = "A file from `aq snapshot save`." };
        var file = new Argument<string>("FILE") { Description = "The file to create. It must not exist." };
        var etcd = new Option<bool>("--etcd") { Description = "Write the file in etcd's snapshot format.", Required = true };
        var passwords = new Option<string[]>("--password")
        {
            Description = "Set a user's password in etcd's format. The command prompts for PASSWORD if you omit it. Repeat the option for "
                + "each user.",
            HelpName = "NAME[:PASSWORD]",
        };
        var command = new DocumentedCommand(
            "export",
            "Converts a backup into a snapshot that etcd can restore. Restore the file with `etcdutl snapshot restore`. The command warns "
            + "about data that etcd cannot store.",
            "aq snapshot export --etcd backup.snap etcd.db")
        {
            backup, file, etcd, passwords,
        };
        command.SetAction(
            parsed => Export(parsed.GetRequiredValue(backup), parsed.GetRequiredValue(file), parsed.GetValue(passwords) ?? []));
        return command;
    }

    private static void Export(string source, string path, string[] users)
    {
        var temporaryFolder = $"{path}.part";
        NewFile.Check(path, createsFolder: true);
        using var file = SnapshotSummary.Open(source);
        if (BoltHeader.IsPresent(file)) throw CommandFailedException.Usage($"{source} is already an etcd snapshot.");
        Dictionary<string, string> passwords = [];
        foreach (var (name, password) in users.Select(user => Login.Split(user)))
        {
            if ((passwords[name] = password ?? (Console.IsInputRedirected ? "" : PasswordPrompt.Ask(name))).Length == 0)
                throw CommandFailedException.Usage($"the password is missing: pass --password {name}:PASSWORD.");
        }

        var lockFile = LockTemporaryFolder(temporaryFolder);
        try
        {
            // Load the backup with little memory. A large key index is built on disk, in the temporary folder.
            using var backup = BackupFile.Read(
                new LocalFileSystem(), file, source, inlineBytes: 0, MemoryBytes / 4,
                () => new(new LocalFileSystem(), Path.Combine(temporaryFolder, "index"), new() { IndexMemoryBytes = MemoryBytes }));
            Write(backup, path, temporaryFolder, passwords);
        }
        finally
        {
            Clear(temporaryFolder);
            lockFile.Dispose();
            Directory.Delete(temporaryFolder, recursive: true);
        }
    }

    /// <summary>
    /// Creates and locks the temporary folder, and returns the lock file. A folder left behind by a killed export is reused.
    /// </summary>
    private static FileStream LockTemporaryFolder(string temporaryFolder)
    {
        var lockPath = Path.Combine(temporaryFolder, LockName);
        var isForeign = Directory.Exists(temporaryFolder) && Directory.EnumerateFileSystemEntries(temporaryFolder).Any()
            && !File.Exists(lockPath);
        if (isForeign || File.Exists(temporaryFolder))
            throw CommandFailedException.Usage($"{temporaryFolder} already exists. Delete it, unless another export is running.");
        new LocalFileSystem().CreateDirectory(temporaryFolder);
        FileStream lockFile;
        try
        {
            lockFile = PrivateFiles.Open(lockPath, FileMode.OpenOrCreate, FileShare.None);
        }
        catch (IOException e)
        {
            throw new CommandFailedException($"{e.Message} Check that no other export is writing this file.", e);
        }

        Clear(temporaryFolder);
        return lockFile;
    }

    /// <summary>Deletes everything except the lock file, which identifies the folder as belonging to an export.</summary>
    private static void Clear(string temporaryFolder)
    {
        foreach (var folder in Directory.GetDirectories(temporaryFolder)) Directory.Delete(folder, recursive: true);
        foreach (var file in Directory.GetFiles(temporaryFolder).Where(file => Path.GetFileName(file) != LockName)) File.Delete(file);
    }

    /// <summary>
    /// Writes the etcd snapshot. etcd orders key versions by revision, so an external merge sort reorders them, using numbered temporary
    /// files (<c>runs</c>).
    /// </summary>
    private static void Write(BackupFile backup, string path, string temporaryFolder, Dictionary<string, string> passwords)
    {
        var view = backup.Store.View;
        var runs = 0;
        using var file = new AtomicFile(path, Path.Combine(temporaryFolder, "db"));
        using (var sort = new ChangeSort(() => CreateTemporaryFile(Path.Combine(temporaryFolder, $"{runs++}")), MemoryBytes))
        {
            var output = new BufferedStream(file.Stream, BufferBytes);
            foreach (var warning in new EtcdSnapshotWriter(view, passwords).Write(output, sort)) ErrorLine.Write($"WARNING. {warning}");
            output.Flush();
        }

        file.Commit(replaces: false);
        Console.WriteLine($"""
            Exported revision {view.Revision} to {path}. Restore it on every member with `etcdutl snapshot restore`.
            Keys: {view.Keys.Live}. Leases: {view.Keys.Leases.Count}. Users: {view.Auth.Users.Count}. Roles: {view.Auth.Roles.Count}.
            The export has the keys that processors wrote, but etcd does not run processors or remember retries and idempotency keys.
            """);
    }

    private static FileStream CreateTemporaryFile(string path)
    {
        PrivateFiles.Open(path, FileMode.CreateNew, FileShare.None).Dispose();
        return new(path, FileMode.Open, FileAccess.ReadWrite, FileShare.None, BufferBytes, FileOptions.DeleteOnClose);
    }
}
