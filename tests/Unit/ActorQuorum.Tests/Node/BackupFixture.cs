using ActorQuorum.Configuration;
using ActorQuorum.Node;
using ActorQuorum.Node.Backups;
using ActorQuorum.Platform.Files;
using ActorQuorum.Replicas;
using ActorQuorum.Requests;

namespace ActorQuorum.Tests.Node;

/// <summary>A real node, whose automatic backups run on a manual clock.</summary>
internal sealed class BackupFixture : IDisposable
{
    private readonly RecordingLoggers _log = new();
    private readonly List<AutomaticBackups> _started = [];

    public DirectoryInfo Root { get; } = Directory.CreateTempSubdirectory("actorquorum-backups-");

    public ManualTime Time { get; } = new();

    public QuorumNode Node { get; private set; } = null!;

    public long FreeBytes { get; set; } = 1L << 40;

    public bool IsDamaged { get; set; }

    /// <summary>Runs in the middle of writing a backup.</summary>
    public Action? OnDiskUse { get; set; }

    /// <summary>The snapshot that a backup holds.</summary>
    public SnapshotExport? Held { get; private set; }

    public NodeOptions Options => NodeOptions.Local(Path.Combine(Root.FullName, "data"));

    public string Folder => Path.Combine(Root.FullName, "backups");

    public string[] Files => Directory.Exists(Folder) ? [.. Directory.GetFiles(Folder).Order(StringComparer.Ordinal)] : [];

    public NodeProblem? Problem => Node.Problems.Find(ProblemKind.BackupOverdue);

    /// <summary>Whether the loop and its reports both wait for the next tick.</summary>
    private bool IsIdle => Time.Waiting is [_, var longest] && longest <= TimeSpan.FromSeconds(1);

    public async Task StartNodeAsync()
    {
        Node = await QuorumNode.StartAsync(Options);
        await Node.Store.PutAsync("key", new string('v', 5000)).InTime();
    }

    public async Task WipeAsync()
    {
        foreach (var backups in _started) await backups.StopAsync();
        await Node.DisposeAsync();
        Directory.Delete(Options.DataDirectory, recursive: true);
    }

    public void Dispose()
    {
        Root.Delete(recursive: true);
        _log.Dispose();
    }

    public AutomaticBackups Start(int keep = 2, string? command = null)
    {
        var options = Options with
        {
            Backup = new() { Directory = Folder, Period = TimeSpan.FromHours(1), Keep = keep, Command = command },
        };
        var backups = new AutomaticBackups(options with { Name = "n1" }, GetFreeBytes, Time, _log);
        backups.Start(ExportAsync, () => new(Node.Replica.View, Node.Replica.Disk, Node.Replica.Problems));
        _started.Add(backups);
        return backups;
    }

    public async Task NextBackupAsync(AutomaticBackups backups)
    {
        int CountDone() => _log.Infos.Count(line => line.StartsWith("backup all data: done", StringComparison.Ordinal));
        var before = CountDone();
        if (backups.Age is not null) Time.Advance(TimeSpan.FromHours(1));
        await TickUntilAsync(() => IsIdle && CountDone() > before && backups.Age < TimeSpan.FromHours(1));
    }

    /// <summary>Moves the clock only while the backups wait for it, so a slow machine skips no time.</summary>
    public Task TickUntilAsync(Func<bool> condition) => Eventually.ShouldBeAsync(
        () =>
        {
            var wasIdle = IsIdle;
            if (condition()) return true;
            if (wasIdle) Time.Advance(TimeSpan.FromSeconds(1));
            return false;
        },
        "the backups have reached the state");

    private long GetFreeBytes(string directory)
    {
        OnDiskUse?.Invoke();
        return FreeBytes;
    }

    private async Task<SnapshotExport> ExportAsync(CancellationToken cancellationToken)
    {
        var export = await ((IServedNode)Node).ExportAsync(cancellationToken);
        Held = new(export.Snapshot, new ExportedFile(export, IsDamaged), _ => Held = null);
        return Held;
    }

    private sealed class ExportedFile(SnapshotExport export, bool isDamaged) : ReadOnlyFile
    {
        public override long Length => export.SizeBytes;

        public override int Read(long offset, Span<byte> into)
        {
            var count = export.Read(offset, into);
            if (isDamaged) into[count / 2] ^= 1;
            return count;
        }

        public override void Dispose() => export.Dispose();
    }
}
