using System.Buffers.Binary;
using System.Security.Cryptography;
using ActorQuorum.Durability.Snapshots;
using ActorQuorum.Platform.Files;
using ActorQuorum.StateMachine;
using ActorQuorum.TestKit.Disk;

namespace ActorQuorum.Tests.Durability;

/// <summary>Checks the snapshot format against docs/internals/formats.md, and that every kind of damage is detected.</summary>
[Trait("Row", "RP-8")]
public sealed class SnapshotFormatTests
{
    private const string File = "snapshots/a.snap";
    private readonly KeyValueStore _store = SnapshotFixture.Store(40);
    private readonly byte[] _whole;

    public SnapshotFormatTests()
    {
        var disk = new SimulatedDisk(1);
        SnapshotFixture.Write(disk, File, SnapshotFixture.Head(41), _store);
        _whole = disk.Bytes(File);
    }

    [Fact]
    public void A_snapshot_can_be_read_back()
    {
        var restored = Read(_whole, out SnapshotHeader head);

        SnapshotFixture.Digest(restored).ShouldBe(SnapshotFixture.Digest(_store));
        head.ShouldBe(SnapshotFixture.Head(41) with { Metadata = head.Metadata });
        head.Metadata.Encode().ShouldBe(SnapshotFixture.Metadata(41).Encode());
    }

    [Fact]
    public void The_format_is_as_documented()
    {
        _whole.AsSpan(0, 8).SequenceEqual("AQSNAP\r\n"u8).ShouldBeTrue();
        BinaryPrimitives.ReadInt32LittleEndian(_whole.AsSpan(8)).ShouldBe(1);
        int at = BinaryPrimitives.ReadInt32LittleEndian(_whole.AsSpan(12));
        uint crc = Crc32C.Append(0, _whole.AsSpan(0, at - 4));
        BinaryPrimitives.ReadUInt32LittleEndian(_whole.AsSpan(at - 4)).ShouldBe(crc);
        var state = new List<byte>();
        int length;
        while ((length = BinaryPrimitives.ReadInt32LittleEndian(_whole.AsSpan(at))) > 0)
        {
            byte[] block = _whole[(at + 8)..(at + 8 + length)];
            crc = Crc32C.Append(Crc32C.Append(crc, _whole.AsSpan(at, 4)), block);
            BinaryPrimitives.ReadUInt32LittleEndian(_whole.AsSpan(at + 4)).ShouldBe(crc);
            state.AddRange(block);
            at += 8 + length;
        }

        BinaryPrimitives.ReadInt64LittleEndian(_whole.AsSpan(at + 8)).ShouldBe(_whole.Length);
        (_whole.Length % 512).ShouldBe(32, "etcd clients detect the trailing hash by this remainder");
        _whole[^32..].ShouldBe(SHA256.HashData(_whole.AsSpan(0, _whole.Length - 32)));
        state.ShouldBe(StateStream.Of(_store).Bytes);
    }

    [Fact]
    public void Every_flipped_bit_is_detected()
    {
        for (int at = 0; at < _whole.Length; at++)
        {
            byte[] damaged = _whole.ToArray();
            damaged[at] ^= (byte)(1 << (at % 8));
            Should.Throw<SnapshotDamagedException>(() => Read(damaged, out _), $"byte {at}");
        }
    }

    [Fact]
    public void Truncated_and_extended_files_are_detected()
    {
        for (int length = 0; length < _whole.Length; length++)
            Should.Throw<SnapshotDamagedException>(() => Read(_whole[..length], out _), $"{length} bytes");
        Should.Throw<SnapshotDamagedException>(() => Read([.. _whole, 0], out _));
        Should.Throw<SnapshotDamagedException>(() => Read([.. _whole, .. new byte[512]], out _));
    }

    [Fact]
    public void A_missing_repeated_or_moved_block_is_detected()
    {
        int head = BinaryPrimitives.ReadInt32LittleEndian(_whole.AsSpan(12));
        byte[] first = _whole[head..(head + 108)];
        byte[] second = _whole[(head + 108)..(head + 216)];
        byte[] rest = _whole[(head + 216)..];
        byte[] start = _whole[..head];
        Read([.. start, .. first, .. second, .. rest], out _);
        byte[] missing = [.. start, .. second, .. rest];
        byte[] repeated = [.. start, .. first, .. first, .. second, .. rest];
        byte[] moved = [.. start, .. second, .. first, .. rest];
        foreach (byte[] damaged in (byte[][])[missing, repeated, moved])
            Should.Throw<SnapshotDamagedException>(() => Read(damaged, out _));
    }

    [Fact]
    public void An_impossible_size_allocates_no_memory()
    {
        byte[] head = _whole.ToArray();
        BinaryPrimitives.WriteInt32LittleEndian(head.AsSpan(12), int.MaxValue);
        Should.Throw<SnapshotDamagedException>(() => Read(head, out _))
            .Message.ShouldContain("header has an invalid length of 2147483647 bytes");

        byte[] block = _whole.ToArray();
        int at = BinaryPrimitives.ReadInt32LittleEndian(block.AsSpan(12));
        BinaryPrimitives.WriteInt32LittleEndian(block.AsSpan(at), int.MaxValue);
        Should.Throw<SnapshotDamagedException>(() => Read(block, out _)).Message.ShouldContain("a block has a length of 2147483647 bytes");
    }

    [Fact]
    public void A_file_that_is_not_a_snapshot_is_refused()
    {
        var file = new DisposalTrackingFile(new MemoryFiles().Open("a", create: true));
        Should.Throw<SnapshotDamagedException>(() => new SnapshotReader(file, "a", withHash: true));
        file.IsDisposed.ShouldBeTrue();
    }

    [Fact]
    public void A_newer_format_is_not_reported_as_damage()
    {
        byte[] newer = _whole.ToArray();
        int head = BinaryPrimitives.ReadInt32LittleEndian(newer.AsSpan(12));
        newer[8] = 99;
        BinaryPrimitives.WriteUInt32LittleEndian(newer.AsSpan(head - 4), Crc32C.Append(0, newer.AsSpan(0, head - 4)));
        Should.Throw<NewerFormatException>(() => Read(newer, out _)).Message.ShouldContain("has format 99");
    }

    [Fact]
    public void A_snapshot_of_an_empty_store_is_valid()
    {
        var disk = new SimulatedDisk(1);
        SnapshotFixture.Write(disk, File, SnapshotFixture.Head(1), new KeyValueStore());
        SnapshotFixture.Digest(Read(disk.Bytes(File), out _)).ShouldBe(SnapshotFixture.Digest(new KeyValueStore()));
    }

    private sealed class DisposalTrackingFile(IFile file) : IFile
    {
        public bool IsDisposed { get; private set; }

        public long Length => file.Length;

        public void Append(ReadOnlySpan<byte> bytes) => file.Append(bytes);

        public void Preallocate(int bytes) => file.Preallocate(bytes);

        public void Trim() => file.Trim();

        public int Read(long offset, Span<byte> into) => file.Read(offset, into);

        public void Flush() => file.Flush();

        public void Dispose() => IsDisposed = true;
    }

    private static KeyValueStore Read(byte[] bytes, out SnapshotHeader head)
    {
        var disk = SimulatedDisk.Restore(1, new Dictionary<string, byte[]> { [File] = bytes });
        using var reader = new SnapshotReader(disk.Open(File, create: false), File, withHash: true);
        head = reader.Header;
        var store = new KeyValueStore();
        var restore = store.BeginRestore();
        restore.Read(reader);
        reader.Finish();
        restore.Install();
        return store;
    }
}
