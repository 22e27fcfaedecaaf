using System.Text;
using ActorQuorum.Platform.Files;
using Serilog.Sinks.File;

namespace ActorQuorum.Cli.Logging;

/// <summary>
/// Restricts a new log file to its owner before the first line is written. Existing files keep their mode, because an operator may
/// have changed it.
/// </summary>
internal sealed class PrivateLogFiles : FileLifecycleHooks
{
    public override Stream OnFileOpened(string path, Stream underlyingStream, Encoding encoding)
    {
        if (!OperatingSystem.IsWindows() && underlyingStream.Length == 0) File.SetUnixFileMode(path, PrivateFiles.FilePermissions);
        return underlyingStream;
    }
}
