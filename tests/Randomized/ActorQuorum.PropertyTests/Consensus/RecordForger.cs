using ActorQuorum.Durability.Wal;
using ActorQuorum.Platform;
using ActorQuorum.Platform.Files;
using ActorQuorum.TestKit.Disk;
using ActorQuorum.Tests.Models;

namespace ActorQuorum.PropertyTests.Consensus;

/// <summary>Appends records with valid checksums that recovery must refuse. Their bytes follow docs/internals/formats.md.</summary>
internal sealed class RecordForger(LogHistory history, Random random)
{
    private long Last => history.Last;
    private long LastTerm => history.GetTerm(Last);

    public void ForgeRecords()
    {
        history.ConfirmBase();
        history.Log.Close();
        var (path, segment) = (history.Segments[^1], history.Log.EndSegment());
        var end = history.Disk.Bytes(path).Length;
        byte[] entry = Encode(Last + 1, history.State.Term), position = Encode(Last, LastTerm);
        for (var attempt = 0; attempt < 3; attempt++)
        {
            CheckRefusal<StorageDamagedException>(path, history.PickContradiction() switch
            {
                { Entries: [var wrong] } => (RecordKind.Entry, [.. Encode(wrong.Index, wrong.Term), 1]),
                { State: { } wrong } => (RecordKind.State, [.. Encode(wrong.Term, 0), 0, 0, 0, 0, 0]),
                { Base: { } wrong } => (RecordKind.Snapshot, [wrong.IsReset ? (byte)2 : (byte)1, .. Encode(wrong.Index, wrong.Term)]),
                var wrong => (RecordKind.Truncation, Encode(wrong.TruncateFrom)),
            });
            CheckRefusal<StorageDamagedException>(path, random.Pick<(RecordKind, byte[])>(
                ((RecordKind)random.Next(1, 8), new byte[random.Pick(0, 7, 9, 16)]),
                (RecordKind.State, [.. Encode(history.State.Term, 0), 2, 0, 0, 0, 0]),
                (RecordKind.State, [.. Encode(history.State.Term, 0), 1, 1, 0, 0, 0, .. new byte[random.Pick(0, 17)]]),
                (RecordKind.Snapshot, [0, .. random.OneIn(2) ? Encode(Last + 1, LastTerm) : Encode(Last, LastTerm + 1)]),
                (RecordKind.Snapshot, [1, .. Encode(-1, 1)]), (RecordKind.Snapshot, [2, .. Encode(Last, -1)]),
                (RecordKind.Batch, Encode(segment + 1, end, end)), (RecordKind.Batch, Encode(segment, end, end + 1)),
                (RecordKind.Batch, Encode(segment, random.Pick(63, end + 1), end))));
            CheckRefusal<NewerFormatException>(path, random.Pick<(RecordKind, byte[])>(
                ((RecordKind)random.Next(100, 256), entry), (RecordKind.Entry, [.. entry, 99]), (RecordKind.Snapshot, [99, .. position]),
                (RecordKind.Entry, [.. entry, 2, .. Encode(0), 99]),
                (RecordKind.LevelEntry, [.. entry, 3, .. FeatureLevel.Encode(FeatureLevel.Current + 1)])));
        }
    }

    private void CheckRefusal<T>(string path, (RecordKind Kind, byte[] Payload) record) where T : Exception
    {
        var files = history.Disk.Image().ToDictionary();
        _ = SegmentHeader.Read(files[path], path, out var crc);
        byte[] body = [(byte)record.Kind, 0, 0, 0, 0, .. record.Payload];
        files[path] = [.. files[path], .. BitConverter.GetBytes(body.Length), .. BitConverter.GetBytes(Crc32C.Append(crc, body)), .. body];
        var disk = SimulatedDisk.Restore(0, files);
        Assert.Throws<T>(() => WriteAheadLog.Open(disk, LogHistory.Folder, history.Options, out _));
        Check.That(disk.Bytes(path).SequenceEqual(files[path]), "a refused file stays as it is");
    }

    private static byte[] Encode(params long[] numbers) => [.. numbers.SelectMany(BitConverter.GetBytes)];
}
