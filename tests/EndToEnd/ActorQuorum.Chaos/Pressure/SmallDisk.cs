using ActorQuorum.Platform.LocalFiles;
using CliWrap.Buffered;

namespace ActorQuorum.Chaos.Pressure;

/// <summary>A tmpfs of a fixed size.</summary>
internal sealed class SmallDisk : IDisposable
{
    /// <exception cref="SetupException">The file system cannot be mounted.</exception>
    public SmallDisk(string root, long sizeBytes)
    {
        Root = root;
        Directory.CreateDirectory(root);
        Run("mount", "-t", "tmpfs", "-o", $"size={sizeBytes}", "tmpfs", root);
    }

    public string Root { get; }

    public string DataDirectory => Path.Combine(Root, "data");

    public long FreeBytes => FreeSpace.MeasureDisk(Root).FreeBytes;

    /// <summary>Runs a program of the operating system.</summary>
    /// <exception cref="SetupException">The program fails.</exception>
    public static void Run(string program, params string[] arguments)
    {
        var command = CliWrap.Cli.Wrap(program).WithArguments(arguments).WithValidation(CliWrap.CommandResultValidation.None);
        var result = command.ExecuteBufferedAsync().GetAwaiter().GetResult();
        if (!result.IsSuccess) throw new SetupException($"`{command}` failed: {result.StandardError.Trim()}");
    }

    /// <summary>Returns the node's files. A file that is deleted meanwhile is left out.</summary>
    public List<FileInfo> ListFiles() =>
        [.. new DirectoryInfo(DataDirectory).EnumerateFiles("*", SearchOption.AllDirectories).Where(file => file.Exists)];

    public void Dispose() => Run("umount", Root);
}

/// <summary>The machine cannot make the run. This says nothing about the nodes.</summary>
internal sealed class SetupException(string message) : Exception(message);
