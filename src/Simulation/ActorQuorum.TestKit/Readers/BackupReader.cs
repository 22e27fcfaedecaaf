using ActorQuorum.Requests;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.TestKit.Cluster.Invariants.Replication;
using ActorQuorum.TestKit.Disk;
using ActorQuorum.TestKit.Processes;
using ActorQuorum.TestKit.Programs;

namespace ActorQuorum.TestKit.Readers;

/// <summary>
/// A simulator workload that reads backups from random nodes slowly and in pieces, so that new snapshots and compactions happen in the
/// meantime. Each backup must contain the state that replaying the log up to its index produces.
/// </summary>
internal sealed class BackupReader(SimulatedCluster cluster, SlowReads slowReads) : SimulatedAgent(cluster.Simulation), IWorkload
{
    private const string Guarantee = "BackupsAreComplete";
    private const string FileName = "backups/backup.snap";
    private const int Pieces = 8;
    private const int DelayDoublings = 12;

    private static readonly TimeSpan s_maxPause = TimeSpan.FromSeconds(3);

    private int _activeBackups;

    public void Start() => After(slowReads.Random.Below(s_maxPause), () =>
    {
        var node = slowReads.Random.Pick(cluster.Nodes);
        if (node.IsRunning) node.Actors!.Export(new(export => Begin(node, export), static (_, _) => { }));
        Start();
    });

    public void Finish(double withinSeconds)
    {
        IsStopped = true;
        cluster.RunUntil(() => _activeBackups == 0, "every backup has ended", withinSeconds);
    }

    private static string ComputeDigest(byte[] backup)
    {
        var disk = SimulatedDisk.Restore(seed: 0, new Dictionary<string, byte[]> { [FileName] = backup });
        return SnapshotEqualsLog.ReadDigest(FileName, disk.OpenRead(FileName), values: null);
    }

    private void Begin(SimulatedNode node, SnapshotExport export)
    {
        var backup = new byte[export.SizeBytes];
        var offset = 0;
        _activeBackups++;
        Wait();

        void Wait() => slowReads.ContinueLater(node, ReadPiece, () => _activeBackups--, IsStopped ? 1 : DelayDoublings);

        void ReadPiece()
        {
            try
            {
                var length = Math.Min((backup.Length / Pieces) + 1, backup.Length - offset);
                if (export.Read(offset, backup.AsSpan(offset, length)) != length) throw Violation(node, "is shorter than it was at first");
                if ((offset += length) < backup.Length)
                {
                    Wait();
                    return;
                }

                Check(node, export, backup);
            }
            catch (QuorumException failure)
            {
                // A backup may fail if the disk is full, or if a fault has corrupted one of the node's value files. Assumption: a disk
                // keeps what it has flushed.
                var isExpected = failure.Error == QuorumError.NoSpace || (failure.Error == QuorumError.Refused && node.Values.WasCorrupted);
                if (!isExpected) throw Violation(node, $"fails although the node is running: {failure.InnerException?.Message}");
            }

            export.Dispose();
            _activeBackups--;
        }
    }

    private void Check(SimulatedNode node, SnapshotExport export, byte[] backup)
    {
        if (ComputeDigest(backup) != cluster.Invariants.Snapshots.DigestAt(node, export.Header.Index))
            throw Violation(node, "has another state than the log");
        slowReads.Coverage.Backups++;
        if (node.SnapshotIndex > export.Header.Index) slowReads.Coverage.SupersededBackups++;
    }

    private static GuaranteeViolationException Violation(SimulatedNode node, string problem) =>
        new(Guarantee, $"a backup of {node.Name} {problem}");
}
