using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Core.Raft.Members;
using ActorQuorum.Durability.Snapshots;
using ActorQuorum.Platform.Files;
using ActorQuorum.Requests;

namespace ActorQuorum.Server.Tests.Etcd;

/// <summary>Exports snapshots with arbitrary bytes, and records which are still being read.</summary>
internal sealed class FakeSnapshots
{
    private static readonly byte[] s_bytes = [.. Enumerable.Range(0, 5 << 20).Select(i => (byte)(i * 7))];

    private readonly MemoryFiles _files = new();
    private readonly List<SnapshotExport> _openExports = [];

    public byte[] Bytes { get; set; } = s_bytes;

    public IReadOnlyList<SnapshotExport> OpenExports
    {
        get
        {
            lock (_openExports) return [.. _openExports];
        }
    }

    public SnapshotExport Take()
    {
        const string Name = "a.snap";
        _files.Delete(Name);
        var file = _files.Open(Name, create: true);
        file.Append(Bytes);
        var head = new SnapshotHeader(1, 0, new SnapshotMetadata(9, 3, Membership.Empty, []), DateTimeOffset.UnixEpoch);
        var export = new SnapshotExport(new SnapshotFile(Name, head, Bytes.Length), file, OnReleased);
        lock (_openExports) _openExports.Add(export);
        return export;
    }

    private void OnReleased(SnapshotExport export)
    {
        lock (_openExports) _openExports.Remove(export).ShouldBeTrue("an export is released only once");
    }
}
