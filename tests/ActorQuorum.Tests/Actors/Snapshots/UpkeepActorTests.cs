using ActorQuorum.Actors;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.Tests.Durability;

namespace ActorQuorum.Tests.Actors.Snapshots;

[Trait("Row", "RP-8")]
public sealed class UpkeepActorTests
{
    private const ulong FirstTransfer = 0xA;
    private const ulong OtherTransfer = 0xB;
    private readonly UpkeepActorRig _rig = new();

    /// <summary>The simulated disk follows the rules of Windows, where an open file cannot be replaced.</summary>
    [Fact]
    public void A_damaged_snapshot_is_replaced_only_after_its_last_reader_has_closed_it()
    {
        var damaged = _rig.StoreSnapshot();
        var reader = _rig.Snapshots.Open(damaged);
        _rig.Snapshots.Discard(damaged);
        _rig.Take(index: 9);
        _rig.Advance(TimeSpan.FromSeconds(1));
        _rig.Snapshots.Newest.ShouldBeNull();

        reader.Dispose();
        _rig.Snapshots.Release(damaged);
        _rig.Advance(TimeSpan.FromSeconds(1));
        _rig.Snapshots.Newest!.Header.Index.ShouldBe(9);
    }

    [Fact]
    public void An_offer_from_a_former_leader_does_not_replace_a_newer_transfer()
    {
        _rig.Ask(UpkeepActorRig.Third, Offer(OtherTransfer, term: 5)).Receipt.ShouldBe(SnapshotReceipt.Wanted);
        _rig.Ask(UpkeepActorRig.Third, Chunk(OtherTransfer, 0)).Offset.ShouldBe(10);
        var refusal = _rig.Ask(UpkeepActorRig.Second, Offer(FirstTransfer, term: 4));
        (refusal.Receipt, refusal.Transfer).ShouldBe((SnapshotReceipt.Refused, FirstTransfer));
        refusal.Detail!.ShouldContain("term 5");
        _rig.Ask(UpkeepActorRig.Third, Chunk(OtherTransfer, 10)).Offset.ShouldBe(20);
    }

    [Fact]
    public void A_former_leader_does_not_take_over_a_transfer()
    {
        _rig.Ask(UpkeepActorRig.Third, Offer(FirstTransfer, term: 5));
        _rig.Ask(UpkeepActorRig.Second, Offer(FirstTransfer, term: 4)).Receipt.ShouldBe(SnapshotReceipt.Refused);
        _rig.Ask(UpkeepActorRig.Third, Chunk(FirstTransfer, 0)).Offset.ShouldBe(10);
    }

    [Fact]
    public void An_offer_from_a_newer_leader_replaces_the_transfer()
    {
        _rig.Ask(UpkeepActorRig.Second, Offer(FirstTransfer, term: 4));
        _rig.Ask(UpkeepActorRig.Third, Offer(OtherTransfer, term: 5)).Receipt.ShouldBe(SnapshotReceipt.Wanted);
        _rig.Ask(UpkeepActorRig.Third, Chunk(OtherTransfer, 0)).Offset.ShouldBe(10);
    }

    [Fact]
    public void A_withdrawn_transfer_sends_no_more_messages()
    {
        StoreSnapshot();
        _rig.Tell(new SendSnapshot(UpkeepActorRig.Second, 4, 9));
        _rig.Advance(TimeSpan.FromSeconds(1));
        _rig.TakeSent().ShouldNotBeEmpty();
        _rig.Tell(new WithdrawSnapshot(UpkeepActorRig.Second));
        _rig.Advance(TimeSpan.FromSeconds(20));
        _rig.TakeSent().ShouldBeEmpty();
        _rig.Election.ShouldBeEmpty("the core no longer waits for the transfer");
        _rig.Context.IsUpkeepBusy.ShouldBeFalse();
    }

    [Fact]
    public void A_withdrawn_transfer_does_not_start()
    {
        StoreSnapshot();
        _rig.Tell(new SendSnapshot(UpkeepActorRig.Second, 4, 9));
        _rig.Tell(new SendSnapshot(UpkeepActorRig.Third, 4, 9));
        _rig.Tell(new SendSnapshot(UpkeepActorRig.Fourth, 4, 9));
        _rig.Tell(new WithdrawSnapshot(UpkeepActorRig.Fourth));
        _rig.Tell(new WithdrawSnapshot(UpkeepActorRig.Second));
        _rig.Advance(TimeSpan.FromSeconds(1));
        _rig.TakeSent().ShouldNotContain(sent => sent.To == UpkeepActorRig.Fourth);
    }

    [Fact]
    public void An_installed_snapshot_is_not_transferred_again()
    {
        var (offer, bytes) = UpkeepActorRig.CreateOfferedSnapshot();
        _rig.Ask(UpkeepActorRig.Second, offer).Receipt.ShouldBe(SnapshotReceipt.Wanted);
        _rig.Ask(UpkeepActorRig.Second, UpkeepActorRig.Chunk(offer.Transfer, 0, bytes)).Receipt.ShouldBe(SnapshotReceipt.Arrived);
        _rig.Ask(UpkeepActorRig.Second, offer).Receipt.ShouldBe(SnapshotReceipt.Arrived, "the core has not accepted the snapshot yet");
        _rig.Tell(new SnapshotDecided(SnapshotRig.Metadata(9)));
        _rig.Ask(UpkeepActorRig.Second, offer).Receipt.ShouldBe(SnapshotReceipt.Arrived);
        _rig.Storage.OfType<InstallState>().Count().ShouldBe(1);
        _rig.Snapshots.Files.List(SnapshotRig.Directory).ShouldHaveSingleItem("no new file was started");
    }

    [Fact]
    public void A_sender_repeats_its_offer_when_the_last_answer_is_missing()
    {
        StoreSnapshot();
        _rig.Tell(new SendSnapshot(UpkeepActorRig.Second, 4, 9));
        _rig.Advance(TimeSpan.FromSeconds(1));
        var offer = _rig.TakeSent().Select(sent => sent.Message).OfType<SnapshotOffer>().First();
        _rig.Receive(UpkeepActorRig.Second, new SnapshotProgress(offer.Transfer, offer.SizeBytes, SnapshotReceipt.Wanted));
        _rig.Advance(TimeSpan.FromSeconds(1));
        _rig.TakeSent().ShouldContain(sent => sent.Message is SnapshotOffer);
    }

    [Fact]
    public void A_fresh_snapshot_is_taken_when_the_newest_one_is_too_old()
    {
        StoreSnapshot();
        _rig.Tell(new SendSnapshot(UpkeepActorRig.Second, 4, 20));
        _rig.Advance(TimeSpan.FromSeconds(1));
        _rig.TakeSent().ShouldBeEmpty();
        _rig.Storage.ShouldBe([SnapshotRequested.Instance]);
        _rig.HoldDisk();
        _rig.Take(21);
        _rig.Tell(new SendSnapshot(UpkeepActorRig.Third, 4, 20));
        _rig.Storage.OfType<SnapshotRequested>().Count().ShouldBe(1, "both followers can use the snapshot that is being written");
        _rig.ReleaseDisk();
        _rig.Advance(TimeSpan.FromSeconds(1));
        _rig.TakeSent().Select(sent => sent.Message).OfType<SnapshotOffer>().First().Index.ShouldBe(21);
    }

    [Fact]
    public void A_follower_that_needs_another_snapshot_is_logged_with_advice()
    {
        StoreSnapshot();
        _rig.Tell(new SendSnapshot(UpkeepActorRig.Second, 4, 9));
        _rig.Log.Warnings.ShouldBeEmpty("the first snapshot needs no warning");
        _rig.Tell(new SendSnapshot(UpkeepActorRig.Second, 4, 9, OutgrewRetention: true));
        var warning = _rig.Log.Warnings.ShouldHaveSingleItem();
        warning.ShouldContain($"has outgrown the 2000000 entries and {1L << 30} bytes");
        warning.ShouldContain("raise snapshot.held-entries and snapshot.held-size, or snapshot.rate");
    }

    private void StoreSnapshot() => _rig.StoreSnapshot();

    private static SnapshotOffer Offer(ulong transfer, long term) => new(transfer, term, 9, 3, 100);

    private static SnapshotChunk Chunk(ulong transfer, long offset) => UpkeepActorRig.Chunk(transfer, offset, new byte[10]);
}
