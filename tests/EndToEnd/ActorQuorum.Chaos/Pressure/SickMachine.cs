using System.Collections.Concurrent;

namespace ActorQuorum.Chaos.Pressure;

internal enum Trouble
{
    FullDisk,
    ReadOnlyDisk,
    SlowDisk,
    HungDisk,
    NoDescriptors,
    HungBackupDirectory,
    HungScripts,
}

/// <summary>A member's process, disk and scripts, which can get a <see cref="Trouble"/>. strace delays or fails its system calls.</summary>
internal sealed class SickMachine(int member, string directory, string program) : IDisposable
{
    private const string Hang = "delay_enter=600s";

    private readonly SmallDisk _disk = new(Path.Combine(directory, $"disk-{member}"), 1L << 30);
    private readonly string _backups = Path.GetFullPath(Path.Combine(directory, $"backups-{member}"));
    private readonly string _script = Path.GetFullPath(Path.Combine(directory, $"script-{member}"));
    private readonly ConcurrentQueue<string> _log = new();
    private ChildProcess? _process;
    private ChildProcess? _tracer;

    public string Address => PressureCluster.GetClientAddress(member);

    public bool HasStopped => _process!.HasExited;

    private string OtherFile => Path.Combine(_disk.Root, "other-program");

    public void Start(string settings)
    {
        File.WriteAllText(_script, "#!/bin/sh\nwhile [ -e \"$0.hangs\" ]; do sleep 1; done\n");
        SmallDisk.Run("chmod", "+x", _script);
        string[] own =
        [
            $"node.data-dir={_disk.DataDirectory}", $"backup.directory={_backups}", "backup.period=2s", $"backup.command={_script}",
            $"roles.on-leader={_script}", $"roles.on-follower={_script}",
        ];
        _process?.Dispose();
        _process = new(
            [program, "run", "-c", settings, "-n", $"n{member}", .. own.SelectMany(setting => (string[])["--set", setting])],
            new() { OnOutput = _log.Enqueue, OnError = _log.Enqueue });
    }

    public void Begin(Trouble trouble, long leftBytes)
    {
        switch (trouble)
        {
            case Trouble.FullDisk: SmallDisk.Run("fallocate", "-l", $"{_disk.FreeBytes - leftBytes}", OtherFile); break;
            case Trouble.ReadOnlyDisk: Inject("pwrite64,pwritev", "error=EROFS"); break;
            case Trouble.SlowDisk: Inject("fsync,fdatasync", "delay_enter=800ms"); break;
            case Trouble.HungDisk: Inject("fsync,fdatasync,pwrite64,pwritev", Hang); break;
            case Trouble.NoDescriptors: SmallDisk.Run("prlimit", $"--pid={_process!.Id}", "--nofile=3:"); break;
            case Trouble.HungBackupDirectory: Inject("%file", Hang, "-P", _backups); break;
            default: File.WriteAllBytes($"{_script}.hangs", []); break;
        }
    }

    /// <exception cref="SetupException">The trouble was not injected.</exception>
    public void Cure()
    {
        if (_tracer is { HasExited: true } && !HasStopped) throw new SetupException("strace cannot attach to a node");
        _tracer?.Dispose();
        File.Delete(OtherFile);
        File.Delete($"{_script}.hangs");
        if (!HasStopped) SmallDisk.Run("prlimit", $"--pid={_process!.Id}", "--nofile=4096:");
    }

    public void Dispose()
    {
        File.Delete($"{_script}.hangs");
        _tracer?.Dispose();
        _process?.Dispose();
        File.WriteAllLines(Path.Combine(directory, $"n{member}.log"), _log);
        _disk.Dispose();
    }

    private void Inject(string calls, string fault, params string[] options) => _tracer = new(
        ["strace", "-fqq", "-o", "/dev/null", "-p", $"{_process!.Id}", "-e", $"trace={calls}", "-e", $"inject={calls}:{fault}", .. options],
        new());
}
