using ActorQuorum.Actors.Shared;
using ActorQuorum.Durability.Snapshots;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.StateMachine;
using ActorQuorum.StateMachine.Snapshots;
using ActorQuorum.TestKit.Disk;
using static ActorQuorum.Tests.Actors.Snapshots.MaintenanceActorFixture;

namespace ActorQuorum.Tests.Actors.Snapshots;

/// <summary>A follower validates everything it receives and refuses a snapshot that exceeds its free disk space.</summary>
[Trait("Row", "RP-8")]
public sealed class SnapshotReceivingTests
{
    private const ulong Transfer = 0xA;
    private const long ReserveBytes = 1000;
    private readonly MaintenanceActorFixture _fixture = new(ReserveBytes);

    [Theory]
    [InlineData(long.MaxValue)]
    [InlineData(1L << 50)]
    [InlineData(4001)]
    public void A_snapshot_too_large_for_the_disk_is_refused(long sizeBytes)
    {
        _fixture.Disk.CapacityBytes = 5000;
        var refusal = _fixture.Ask(Second, Offer(sizeBytes));
        refusal.Receipt.ShouldBe(SnapshotReceipt.Refused);
        refusal.Detail!.ShouldContain($"because 1000 bytes are reserved for the log; free some space: it has {sizeBytes} bytes");
        _fixture.Files.ShouldBeEmpty();
        _fixture.Ask(Second, Offer(4000)).Receipt.ShouldBe(SnapshotReceipt.Wanted, "the snapshot and the reserve fit exactly");
    }

    [Fact]
    public void A_transfer_is_not_forgotten_while_its_chunk_is_arriving()
    {
        var (offer, bytes) = CreateOfferedSnapshot();
        _fixture.Ask(Second, offer);
        _fixture.Peers.IsReceivingSlowly = true;
        _fixture.Advance(TimeSpan.FromSeconds(40));
        _fixture.Ask(Second, Chunk(offer.Transfer, 0, bytes)).Receipt.ShouldBe(SnapshotReceipt.Arrived);
    }

    [Fact]
    public void An_invalid_header_length_is_not_reported_as_a_short_file()
    {
        byte[] bytes = [.. "AQSNAP\r\n"u8, .. new byte[2000]];
        _fixture.Ask(Second, Offer(bytes.Length));
        _fixture.Ask(Second, Chunk(Transfer, 0, bytes)).Detail!.ShouldContain("its header has an invalid length of 0 bytes");
    }

    [Fact]
    public void A_partly_received_snapshot_needs_room_only_for_the_rest()
    {
        _fixture.Disk.CapacityBytes = 5000;
        _fixture.Ask(Second, Offer(4000));
        _fixture.Ask(Second, Chunk(Transfer, 0, new byte[3000]));
        _fixture.Advance(TimeSpan.FromSeconds(31));
        _fixture.Ask(Second, Offer(4000)).Offset.ShouldBe(3000);
    }

    [Fact]
    public void A_transfer_ends_when_the_disk_reaches_its_reserve()
    {
        _fixture.Disk.CapacityBytes = 5000;
        _fixture.Ask(Second, Offer(4000));
        _fixture.Ask(Second, Chunk(Transfer, 0, new byte[1000])).Offset.ShouldBe(1000);
        _fixture.Disk.CapacityBytes = 2500;
        var refusal = _fixture.Ask(Second, Chunk(Transfer, 1000, new byte[1000]));
        refusal.Receipt.ShouldBe(SnapshotReceipt.Refused);
        refusal.Detail!.ShouldContain("free some space");
        _fixture.Files.ShouldBeEmpty("the received part is deleted");
    }

    [Fact]
    public void Unexpected_chunks_are_ignored()
    {
        _fixture.Receive(Second, Chunk(Transfer, 0, new byte[10]));
        _fixture.Files.ShouldBeEmpty();
        _fixture.Ask(Second, Offer(100));
        _fixture.Receive(Third, Chunk(Transfer, 0, new byte[10]));
        _fixture.Receive(Second, Chunk(Transfer + 1, 0, new byte[10]));
        _fixture.Receive(Second, Chunk(Transfer, 10, new byte[10]));
        _fixture.Receive(Second, Chunk(Transfer, 0, []));
        _fixture.Receive(Second, Chunk(Transfer, 0, new byte[101]));
        _fixture.TakeSent().ShouldBeEmpty();
        _fixture.Disk.FilesUnder(SnapshotFixture.Directory).ShouldHaveSingleItem().Length.ShouldBe(0);
        _fixture.Receive(Second, Chunk(Transfer, 0, new byte[10]));
        _fixture.TakeSent().ShouldHaveSingleItem();
    }

    [Fact]
    public void A_damaged_chunk_is_requested_again()
    {
        _fixture.Ask(Second, Offer(100));
        _fixture.Ask(Second, Chunk(Transfer, 0, new byte[10]));
        var answer = _fixture.Ask(Second, Chunk(Transfer, 10, new byte[10]) with { Crc = 1 });
        (answer.Receipt, answer.Offset).ShouldBe((SnapshotReceipt.Damaged, 10));
        _fixture.Ask(Second, Chunk(Transfer, 10, new byte[10])).Offset.ShouldBe(20);
    }

    [Fact]
    public void A_snapshot_of_random_bytes_is_refused_and_deleted()
    {
        var garbage = new byte[2000];
        new Random(1).NextBytes(garbage);
        _fixture.Ask(Second, Offer(garbage.Length));
        var answer = _fixture.Ask(Second, Chunk(Transfer, 0, garbage));
        (answer.Receipt, answer.Offset).ShouldBe((SnapshotReceipt.Damaged, 0));
        answer.Detail!.ShouldContain("it is not a snapshot");
        _fixture.Files.ShouldBeEmpty();
        _fixture.Election.ShouldBeEmpty("the core is not notified");
    }

    [Fact]
    public void A_snapshot_of_another_cluster_is_refused()
    {
        var other = new MaintenanceActorFixture();
        SnapshotFixture.Write(other.Disk, "snapshots/a", SnapshotFixture.Head(9, clusterId: 0xBAD), SnapshotFixture.Store(9));
        var bytes = other.Disk.Bytes("snapshots/a");
        _fixture.Ask(Second, Offer(bytes.Length));
        var answer = _fixture.Ask(Second, Chunk(Transfer, 0, bytes));
        answer.Receipt.ShouldBe(SnapshotReceipt.Refused);
        answer.Detail!.ShouldContain("it belongs to cluster 0000000000000bad, but this node belongs to cluster 00000000000000c1");
        _fixture.Files.ShouldBeEmpty();
        _fixture.Election.ShouldBeEmpty();
    }

    [Fact]
    public void A_snapshot_of_a_newer_format_is_refused_and_not_reported_as_damaged()
    {
        var disk = new SimulatedDisk(1);
        disk.CreateDirectory("snapshots");
        using (var writer = new SnapshotWriter(disk.Open("snapshots/a", create: true), SnapshotFixture.Head(9)))
        {
            writer.Write([StateHeader.NewestFormat + 1]);
            writer.Complete();
        }

        var bytes = disk.Bytes("snapshots/a");
        _fixture.Ask(Second, Offer(bytes.Length));
        var answer = _fixture.Ask(Second, Chunk(Transfer, 0, bytes));
        answer.Receipt.ShouldBe(SnapshotReceipt.Refused);
        answer.Detail!.ShouldContain("was written by a newer version of ActorQuorum: the state has format");
        _fixture.Election.ShouldBeEmpty();
    }

    [Fact]
    public void A_snapshot_that_differs_from_its_offer_is_refused()
    {
        var (offer, bytes) = CreateOfferedSnapshot();
        _fixture.Ask(Second, offer with { Index = 8 });
        var answer = _fixture.Ask(Second, Chunk(offer.Transfer, 0, bytes));
        answer.Receipt.ShouldBe(SnapshotReceipt.Damaged);
        answer.Detail!.ShouldContain("it ends at entry 9, but was offered with entry 8");
    }

    [Fact]
    public void An_abandoned_transfer_stops_blocking_other_offers_and_can_be_resumed()
    {
        _fixture.Ask(Second, Offer(100) with { Term = 9 });
        _fixture.Ask(Second, Chunk(Transfer, 0, new byte[10]));
        _fixture.Context.IsMaintenanceBusy.ShouldBeTrue("otherwise no tick would arrive");
        _fixture.Advance(TimeSpan.FromSeconds(29));
        _fixture.Ask(Third, Offer(50, Transfer + 1) with { Term = 8 }).Receipt
            .ShouldBe(SnapshotReceipt.Refused, "the first transfer has not timed out yet");
        _fixture.Advance(TimeSpan.FromSeconds(2));
        _fixture.Context.IsMaintenanceBusy.ShouldBeFalse();
        _fixture.Log.Infos.ShouldContain(line =>
            line.Contains("is no longer receiving the snapshot", StringComparison.Ordinal)
            && line.Contains("10 of 100 bytes", StringComparison.Ordinal));
        _fixture.Ask(Third, Offer(100) with { Term = 8 }).Offset.ShouldBe(10);
        _fixture.Ask(Third, Chunk(Transfer, 10, new byte[10])).Offset.ShouldBe(20);
    }

    [Fact]
    public void An_abandoned_transfer_is_deleted_with_the_next_snapshot()
    {
        _fixture.Ask(Second, Offer(100));
        _fixture.Ask(Second, Chunk(Transfer, 0, new byte[10]));
        _fixture.Take(9);
        _fixture.Files.Count.ShouldBe(2, "the transfer can still continue");
        _fixture.Advance(TimeSpan.FromSeconds(31));
        _fixture.Gauge.TransferBytes.ShouldBe(10);
        _fixture.Take(10);
        _fixture.Files.ShouldHaveSingleItem().ShouldEndWith(".snap");
        _fixture.Gauge.TransferBytes.ShouldBe(0, "otherwise the disk would look larger than it is");
    }

    [Fact]
    public void Each_message_from_the_sender_keeps_the_transfer_alive()
    {
        _fixture.Ask(Second, Offer(100));
        for (var offset = 0; offset < 50; offset += 10)
        {
            _fixture.Advance(TimeSpan.FromSeconds(20));
            _fixture.Ask(Second, Chunk(Transfer, offset, new byte[10])).Offset.ShouldBe(offset + 10);
            _fixture.Advance(TimeSpan.FromSeconds(20));
            _fixture.Ask(Second, Offer(100)).Offset.ShouldBe(offset + 10);
        }

        _fixture.Log.Infos.ShouldBeEmpty("the transfer was never abandoned");
    }

    /// <summary>The previous process has written the whole snapshot but flushed nothing. Later the machine crashes.</summary>
    [Fact]
    public void A_snapshot_received_before_a_restart_is_flushed_before_it_is_installed()
    {
        var (offer, bytes) = CreateOfferedSnapshot();
        using (var part = _fixture.Disk.Open(_fixture.Snapshots.GetPartPath(offer.Transfer), create: true)) part.Append(bytes);
        _fixture.Ask(Second, offer).Receipt.ShouldBe(SnapshotReceipt.Arrived);
        _fixture.Tell(new SnapshotDecided(SnapshotFixture.Metadata(9)));
        _fixture.Disk.Crash(CrashMode.LoseUnsynced);
        ShouldHaveTheSnapshot(_fixture);
    }

    /// <summary>
    /// After a failed flush the pages never reach the disk. They remain readable from the cache, and the next flush reports no
    /// error.
    /// </summary>
    [Fact]
    public void After_a_failed_flush_a_snapshot_is_received_again_from_the_start()
    {
        var (offer, bytes) = CreateOfferedSnapshot();
        _fixture.Ask(Second, offer);
        _fixture.Disk.FailNextFlush();
        Should.Throw<IOException>(() => _fixture.Receive(Second, Chunk(offer.Transfer, 0, bytes))).Message.ShouldContain("Flushing");
        _fixture.Disk.Crash(CrashMode.ProcessOnly);

        var next = new MaintenanceActorFixture(disk: _fixture.Disk);
        next.Ask(Second, offer).Offset.ShouldBe(0);
        next.Ask(Second, Chunk(offer.Transfer, 0, bytes)).Receipt.ShouldBe(SnapshotReceipt.Arrived);
        next.Tell(new SnapshotDecided(SnapshotFixture.Metadata(9)));
        next.Disk.Crash(CrashMode.LoseUnsynced);
        ShouldHaveTheSnapshot(next);
    }

    [Fact]
    public void A_newer_leader_continues_the_transfer_of_the_same_snapshot()
    {
        _fixture.Ask(Second, Offer(100));
        _fixture.Ask(Second, Chunk(Transfer, 0, new byte[10]));
        _fixture.Ask(Third, Offer(100) with { Term = 5 }).Offset.ShouldBe(10);
        _fixture.Receive(Second, Chunk(Transfer, 10, new byte[10]));
        _fixture.TakeSent().ShouldBeEmpty();
        _fixture.Ask(Third, Chunk(Transfer, 10, new byte[10])).Offset.ShouldBe(20);
    }

    private static void ShouldHaveTheSnapshot(MaintenanceActorFixture fixture)
    {
        var store = new KeyValueStore();
        new SnapshotFiles(fixture.Disk, SnapshotFixture.Directory, SnapshotFixture.ClusterId).Restore(() => store.BeginRestore(), [])
            .ShouldNotBeNull();
        SnapshotFixture.Digest(store).ShouldBe(SnapshotFixture.Digest(SnapshotFixture.Store(9)));
    }

    private static SnapshotOffer Offer(long sizeBytes, ulong transfer = Transfer) => new(transfer, 4, 9, 3, sizeBytes);
}
