using ActorQuorum.Actors.Shared;
using ActorQuorum.Remoting.Messages;

namespace ActorQuorum.Tests.Actors.Snapshots;

[Trait("Row", "RP-8")]
public sealed class MaintenanceActorTests
{
    private const ulong FirstTransfer = 0xA;
    private const ulong OtherTransfer = 0xB;
    private readonly MaintenanceActorFixture _fixture = new();

    /// <summary>The simulated disk follows the rules of Windows, where an open file cannot be replaced.</summary>
    [Fact]
    public void A_damaged_snapshot_is_replaced_only_after_its_last_reader_has_closed_it()
    {
        var damaged = _fixture.StoreSnapshot();
        var reader = _fixture.Snapshots.Open(damaged);
        _fixture.Snapshots.Discard(damaged);
        _fixture.Take(index: 9);
        _fixture.Advance(TimeSpan.FromSeconds(1));
        _fixture.Snapshots.Newest.ShouldBeNull();

        reader.Dispose();
        _fixture.Snapshots.Release(damaged);
        _fixture.Advance(TimeSpan.FromSeconds(1));
        _fixture.Snapshots.Newest!.Header.Index.ShouldBe(9);
    }

    [Fact]
    public void An_offer_from_a_former_leader_does_not_replace_a_newer_transfer()
    {
        _fixture.Ask(MaintenanceActorFixture.Third, Offer(OtherTransfer, term: 5)).Receipt.ShouldBe(SnapshotReceipt.Wanted);
        _fixture.Ask(MaintenanceActorFixture.Third, Chunk(OtherTransfer, 0)).Offset.ShouldBe(10);
        var refusal = _fixture.Ask(MaintenanceActorFixture.Second, Offer(FirstTransfer, term: 4));
        (refusal.Receipt, refusal.Transfer).ShouldBe((SnapshotReceipt.Refused, FirstTransfer));
        refusal.Detail!.ShouldContain("term 5");
        _fixture.Ask(MaintenanceActorFixture.Third, Chunk(OtherTransfer, 10)).Offset.ShouldBe(20);
    }

    [Fact]
    public void A_former_leader_does_not_take_over_a_transfer()
    {
        _fixture.Ask(MaintenanceActorFixture.Third, Offer(FirstTransfer, term: 5));
        _fixture.Ask(MaintenanceActorFixture.Second, Offer(FirstTransfer, term: 4)).Receipt.ShouldBe(SnapshotReceipt.Refused);
        _fixture.Ask(MaintenanceActorFixture.Third, Chunk(FirstTransfer, 0)).Offset.ShouldBe(10);
    }

    [Fact]
    public void An_offer_from_a_newer_leader_replaces_the_transfer()
    {
        _fixture.Ask(MaintenanceActorFixture.Second, Offer(FirstTransfer, term: 4));
        _fixture.Ask(MaintenanceActorFixture.Third, Offer(OtherTransfer, term: 5)).Receipt.ShouldBe(SnapshotReceipt.Wanted);
        _fixture.Ask(MaintenanceActorFixture.Third, Chunk(OtherTransfer, 0)).Offset.ShouldBe(10);
    }

    [Fact]
    public void A_withdrawn_transfer_sends_no_more_messages()
    {
        StoreSnapshot();
        _fixture.Tell(new SendSnapshot(MaintenanceActorFixture.Second, 4, 9));
        _fixture.Advance(TimeSpan.FromSeconds(1));
        _fixture.TakeSent().ShouldNotBeEmpty();
        _fixture.Tell(new CancelSnapshotTransfer(MaintenanceActorFixture.Second));
        _fixture.Advance(TimeSpan.FromSeconds(20));
        _fixture.TakeSent().ShouldBeEmpty();
        _fixture.Election.ShouldBeEmpty("the core no longer waits for the transfer");
        _fixture.Context.IsMaintenanceBusy.ShouldBeFalse();
    }

    [Fact]
    public void A_withdrawn_transfer_does_not_start()
    {
        StoreSnapshot();
        _fixture.Tell(new SendSnapshot(MaintenanceActorFixture.Second, 4, 9));
        _fixture.Tell(new SendSnapshot(MaintenanceActorFixture.Third, 4, 9));
        _fixture.Tell(new SendSnapshot(MaintenanceActorFixture.Fourth, 4, 9));
        _fixture.Tell(new CancelSnapshotTransfer(MaintenanceActorFixture.Fourth));
        _fixture.Tell(new CancelSnapshotTransfer(MaintenanceActorFixture.Second));
        _fixture.Advance(TimeSpan.FromSeconds(1));
        _fixture.TakeSent().ShouldNotContain(sent => sent.To == MaintenanceActorFixture.Fourth);
    }

    [Fact]
    public void An_installed_snapshot_is_not_transferred_again()
    {
        var (offer, bytes) = MaintenanceActorFixture.CreateOfferedSnapshot();
        _fixture.Ask(MaintenanceActorFixture.Second, offer).Receipt.ShouldBe(SnapshotReceipt.Wanted);
        _fixture.Ask(MaintenanceActorFixture.Second, MaintenanceActorFixture.Chunk(offer.Transfer, 0, bytes))
            .Receipt.ShouldBe(SnapshotReceipt.Arrived);
        _fixture.Ask(MaintenanceActorFixture.Second, offer)
            .Receipt.ShouldBe(SnapshotReceipt.Arrived, "the core has not accepted the snapshot yet");
        _fixture.Tell(new SnapshotDecided(SnapshotFixture.Metadata(9)));
        _fixture.Ask(MaintenanceActorFixture.Second, offer).Receipt.ShouldBe(SnapshotReceipt.Arrived);
        _fixture.Storage.OfType<InstallState>().Count().ShouldBe(1);
        _fixture.Snapshots.Files.List(SnapshotFixture.Directory).ShouldHaveSingleItem("no new file was started");
    }

    [Fact]
    public void A_sender_repeats_its_offer_when_the_last_answer_is_missing()
    {
        StoreSnapshot();
        _fixture.Tell(new SendSnapshot(MaintenanceActorFixture.Second, 4, 9));
        _fixture.Advance(TimeSpan.FromSeconds(1));
        var offer = _fixture.TakeSent().Select(sent => sent.Message).OfType<SnapshotOffer>().First();
        _fixture.Receive(MaintenanceActorFixture.Second, new SnapshotProgress(offer.Transfer, offer.SizeBytes, SnapshotReceipt.Wanted));
        _fixture.Advance(TimeSpan.FromSeconds(1));
        _fixture.TakeSent().ShouldContain(sent => sent.Message is SnapshotOffer);
    }

    [Fact]
    public void A_fresh_snapshot_is_taken_when_the_newest_one_is_too_old()
    {
        StoreSnapshot();
        _fixture.Tell(new SendSnapshot(MaintenanceActorFixture.Second, 4, 20));
        _fixture.Advance(TimeSpan.FromSeconds(1));
        _fixture.TakeSent().ShouldBeEmpty();
        _fixture.Storage.ShouldBe([new SnapshotRequested()]);
        _fixture.HoldDisk();
        _fixture.Take(21);
        _fixture.Tell(new SendSnapshot(MaintenanceActorFixture.Third, 4, 20));
        _fixture.Storage.OfType<SnapshotRequested>().Count().ShouldBe(1, "both followers can use the snapshot that is being written");
        _fixture.ReleaseDisk();
        _fixture.Advance(TimeSpan.FromSeconds(1));
        _fixture.TakeSent().Select(sent => sent.Message).OfType<SnapshotOffer>().First().Index.ShouldBe(21);
    }

    [Fact]
    public void A_follower_that_needs_another_snapshot_is_logged_with_advice()
    {
        StoreSnapshot();
        _fixture.Tell(new SendSnapshot(MaintenanceActorFixture.Second, 4, 9));
        _fixture.Log.Warnings.ShouldBeEmpty("the first snapshot needs no warning");
        _fixture.Tell(new SendSnapshot(MaintenanceActorFixture.Second, 4, 9, OutgrewRetention: true));
        var warning = _fixture.Log.Warnings.ShouldHaveSingleItem();
        warning.ShouldContain($"has outgrown the 2000000 entries and {1L << 30} bytes");
        warning.ShouldContain("raise snapshot.held-entries and snapshot.held-size, or snapshot.rate");
    }

    private void StoreSnapshot() => _fixture.StoreSnapshot();

    private static SnapshotOffer Offer(ulong transfer, long term) => new(transfer, term, 9, 3, 100);

    private static SnapshotChunk Chunk(ulong transfer, long offset) => MaintenanceActorFixture.Chunk(transfer, offset, new byte[10]);
}
