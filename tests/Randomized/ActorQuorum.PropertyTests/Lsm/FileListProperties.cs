using ActorQuorum.Durability.Snapshots;
using ActorQuorum.Durability.Values;
using ActorQuorum.Platform;
using ActorQuorum.Platform.Files;
using ActorQuorum.StateMachine;
using ActorQuorum.StateMachine.Lsm.SortedRuns;
using ActorQuorum.StateMachine.Snapshots;
using ActorQuorum.Tests.Models;
using ActorQuorum.Tests.Values;

namespace ActorQuorum.PropertyTests.Lsm;

/// <summary>
/// A snapshot's list of index files can be invalid despite a correct checksum, or can name missing files. A starting node must notice both.
/// </summary>
internal sealed class FileListProperties(Random random, IndexDisk disk)
{
    private readonly Workload _work = new(random, disk.Node);

    [PropertyTest("index-file-lists", seeds: 10)]
    public static void An_invalid_file_list_is_rejected(ulong seed)
    {
        var random = new Random((int)seed);
        new FileListProperties(random, new(random, FeatureLevel.Current)).Run();
    }

    private static byte[] Encode(SSTableManifest list)
    {
        var framed = new StateStream();
        var writer = new ReferenceWriter(framed);
        list.WriteTo(writer);
        writer.Complete();
        var bytes = new byte[writer.References.StateBytes];
        new ReferenceReader(framed, null).Read(bytes);
        return bytes;
    }

    private static byte[] Encode(params long[] numbers)
    {
        var state = new StateStream();
        state.WriteNumbers(numbers);
        return state.Bytes;
    }

    private void Run()
    {
        for (var round = 0; round < 4; round++)
        {
            _work.Write();
            disk.Merge();
            var references = disk.Flush().References!;
            var list = (SSTableManifest)references.Keys!;
            var bytes = Encode(list);
            var read = Read(bytes);
            read.References.Files.Order().ShouldBe(references.Files.Order());
            ((SSTableManifest)read.References.Keys!).Runs.All.Length.ShouldBeLessThanOrEqualTo(list.Runs.All.Length);
            CheckFooter(random.Pick<SSTable>(list.Runs.Files));
            Forge(list, bytes);
            ForgeLayers(list);
            for (var left = 10; left > 0; left--)
                if (Record.Exception(() => Read(random.Garble(bytes))) is { } failure)
                    Check.That(failure is SnapshotDamagedException or NewerFormatException, failure);
        }

        LoseFile();
    }

    /// <summary>An old list has no runs. Adjacent files whose keys follow each other must become one again.</summary>
    private ReferenceReader Read(byte[] bytes)
    {
        var framed = new StateStream();
        var writer = new ReferenceWriter(framed);
        writer.Write(bytes);
        writer.Complete();
        using var store = new ValueStore(disk.Node.Disk, ValueFixture.ValueDirectory, disk.Node.Values.Options);
        var reader = new ReferenceReader(framed, store);
        SSTableManifest.Read(reader, StateHeader.Read(reader));
        return reader;
    }

    private void Refuse(byte[] bytes) => Should.Throw<SnapshotDamagedException>(() => Read(bytes));

    private void Forge(SSTableManifest list, byte[] bytes)
    {
        Refuse(bytes[..random.Next(bytes.Length)]);
        Refuse(Encode(list with { Header = list.Header with { LiveKeyCount = list.Header.LiveKeyCount + random.Next(1, 3) } }));
        Should.Throw<SnapshotDamagedException>(() => new KeyValueStore().BeginRestore().Read(new StateStream(bytes)));
        var withoutFiles = new StateStream();
        (list.Header with { LiveKeyCount = 0 }).WriteTo(withoutFiles);
        Refuse([.. withoutFiles.Bytes, .. new byte[20]]);

        // A cycle of repaired values would make each read of them loop for ever.
        var places = Enumerable.Range(0, random.Next(1, 4)).Select(offset => ValueFiles.ToLocation(9999, offset)).ToList();
        Refuse([.. bytes[..^1], .. places.SelectMany((place, at) => Encode(place, places[(at + 1) % places.Count])), 0]);

        var summary = random.Pick<SSTable>(list.Runs.Files).Metadata;
        var sizeBytes = summary.SizeBytes;
        summary.SizeBytes = random.NextInt64(summary.Roots.Max(root => root.Offset + root.Length));
        Refuse(Encode(list));
        summary.SizeBytes = sizeBytes;
    }

    private void ForgeLayers(SSTableManifest list)
    {
        var unfinished = new SortedRun([], bytes: null, pendingInputs: list.Runs.All.Length + random.Next(1, 3));
        Refuse(Encode(list with { Runs = list.Runs.WithNewest(unfinished) }));

        byte[][] bounds = [[1], [2], [3], [4]];
        var removal = new RangeTombstone(list.Header.Revision, 0, [new(new(bounds[0], bounds[1])), new(new(bounds[2], bounds[3]))]);
        var withRemoval = list with { Runs = list.Runs.WithNewest(removal) };
        Read(Encode(withRemoval));
        bounds[random.Next(1, 4)][0] = (byte)random.Next(2);
        Refuse(Encode(withRemoval));

        var summary = random.Pick<SSTable>(list.Runs.Files).Metadata;
        summary.Format = SSTableMetadata.CurrentFormat + random.Next(1, 99);
        Should.Throw<NewerFormatException>(() => Read(Encode(list)));
        summary.Format = SSTableMetadata.CurrentFormat;
    }

    /// <summary>A file describes itself, as "An index file" in docs/internals/formats.md says.</summary>
    private void CheckFooter(SSTable file)
    {
        var bytes = disk.Node.Disk.Bytes(file.Store.Files.GetPath(file.File.Number));
        KeyModel.ToText([.. bytes[..12], .. bytes[^8..]]).ShouldBe("AQ-IDX\r\n\u0002\0\0\0AQ-IDX\r\n");
        var start = bytes.Length - 16 - BitConverter.ToInt32(bytes.AsSpan(^16..));
        var footer = bytes[start..^16];
        Crc32C.Append(0, footer).ShouldBe(BitConverter.ToUInt32(bytes.AsSpan(^12..)));
        var summary = SSTableMetadata.Read(new StateStream(footer), hasFormat: true);
        (summary.SizeBytes, summary.Crc).ShouldBe((start, Crc32C.Append(0, bytes.AsSpan(0, start))));
        summary.Roots.ShouldBe(file.Metadata.Roots);
    }

    private void LoseFile()
    {
        var list = (SSTableManifest)disk.Node.Snapshots.Newest!.References!.Keys!;
        var files = disk.Node.Values.Files;
        var lost = list.Runs.Files.SelectMany(file => file.Metadata.ValueFiles.Keys).Where(_ => random.OneIn(2)).ToHashSet();
        foreach (var number in lost) disk.Node.Disk.Unlink(files.GetPath(number));
        var shortened = random.Pick<SSTable>(list.Runs.Files);
        shortened.File.IsBeyondRepair = true;
        list.Runs.CorruptFile.ShouldBe(shortened.File);

        // The second check gets a pooled buffer that still has the right bytes.
        shortened.Verify().Contains(null).ShouldBeFalse("an intact file must pass its verification");
        disk.Node.Disk.Truncate(files.GetPath(shortened.File.Number), random.NextInt64(shortened.File.SizeBytes));
        shortened.Verify().Contains(null).ShouldBeTrue("a truncated file must fail its verification");
        var read = Read(Encode(list));
        read.IncompleteFiles.ToList().ShouldBe(lost.Order());
        ((SSTableManifest)read.References.Keys!).Runs.CorruptFile.ShouldNotBeNull().Number.ShouldBe(shortened.File.Number);
    }
}
