using ActorQuorum.Actors;
using ActorQuorum.Core.Raft.Turns;
using ActorQuorum.Remoting.Messages;
using static ActorQuorum.Tests.Actors.Snapshots.UpkeepActorRig;

namespace ActorQuorum.Tests.Actors.Snapshots;

/// <summary>A transfer always ends, no matter how the follower responds.</summary>
[Trait("Row", "RP-8")]
public sealed class SnapshotSendingTests
{
    private readonly UpkeepActorRig _rig = new();

    [Fact]
    public void A_transfer_withdrawn_during_a_read_closes_its_file()
    {
        var offer = Begin();
        _rig.HoldDisk();
        Acknowledge(offer, 0);
        _rig.Tell(new WithdrawSnapshot(Second));
        _rig.Take(12);
        _rig.TakeSent();
        _rig.ReleaseDisk();
        _rig.Advance(TimeSpan.FromSeconds(1));
        _rig.TakeSent().ShouldBeEmpty();
        _rig.Files.ShouldHaveSingleItem("the snapshot is no longer kept for the transfer").ShouldContain("12");
    }

    [Fact]
    public void A_request_that_waited_until_a_later_term_is_dropped()
    {
        _rig.Tell(new SendSnapshot(Second, SnapshotRig.Metadata(9).Term - 1, 9));
        _rig.Take(9);
        _rig.Advance(TimeSpan.FromSeconds(1));
        _rig.TakeSent().ShouldBeEmpty();
    }

    /// <summary>Heartbeats share the connection, so they queue behind the chunks.</summary>
    [Fact]
    public void At_most_256_KiB_are_sent_without_an_answer()
    {
        _rig.Take(9, puts: 20_000);
        var offer = Begin(storeSnapshot: false);
        offer.SizeBytes.ShouldBeGreaterThan(512 << 10);
        Acknowledge(offer, 0);
        _rig.Advance(TimeSpan.FromSeconds(0.2));
        SentBytes().ShouldBe(256 << 10);
        Acknowledge(offer, 64 << 10);
        SentBytes().ShouldBe(64 << 10);

        int SentBytes() => _rig.TakeSent().Sum(sent => ((SnapshotChunk)sent.Message).Bytes.Length);
    }

    [Fact]
    public void A_transfer_without_progress_fails()
    {
        var offer = Begin();
        for (var second = 0; second < 59; second++)
        {
            Acknowledge(offer, 0);
            _rig.Advance(TimeSpan.FromSeconds(1));
        }

        Failures.ShouldBe(0);
        Acknowledge(offer, 10);
        for (var second = 0; second < 59; second++)
        {
            Acknowledge(offer, 10);
            _rig.Advance(TimeSpan.FromSeconds(1));
        }

        Failures.ShouldBe(0, "the transfer made progress");
        Acknowledge(offer, 10);
        _rig.Advance(TimeSpan.FromSeconds(2));
        Failures.ShouldBe(1);
        _rig.Log.Warnings.ShouldContain(line => line.Contains("no progress after byte 10", StringComparison.Ordinal));
    }

    [Fact]
    public void A_chunk_on_a_slow_link_is_neither_repeated_nor_given_up()
    {
        var offer = Begin();
        Acknowledge(offer, 0);
        _rig.TakeSent().ShouldHaveSingleItem().Message.ShouldBeOfType<SnapshotChunk>();
        _rig.Peers.ReceiptAge = TimeSpan.FromSeconds(2);
        _rig.Advance(TimeSpan.FromSeconds(90));
        _rig.TakeSent().ShouldBeEmpty();
        Failures.ShouldBe(0);

        _rig.Peers.ReceiptAge = null;
        _rig.Advance(TimeSpan.FromSeconds(8.5));
        Failures.ShouldBe(1, "the last receipt is ten seconds old");
    }

    [Fact]
    public void A_follower_gets_limited_time_to_read_a_complete_snapshot()
    {
        _rig.Take(9, puts: 20_000);
        var offer = Begin(storeSnapshot: false);
        var extra = TimeSpan.FromSeconds(offer.SizeBytes / (double)(1 << 20));
        extra.ShouldBeGreaterThan(TimeSpan.FromSeconds(0.5));
        Repeat(TimeSpan.FromSeconds(60.5), () => Acknowledge(offer, offer.SizeBytes));
        Failures.ShouldBe(0);
        Repeat(extra, () => Acknowledge(offer, offer.SizeBytes));
        Failures.ShouldBe(1);
    }

    [Fact]
    public void A_transfer_fails_when_the_follower_keeps_losing_data()
    {
        var offer = Begin();
        Acknowledge(offer, 0);
        Acknowledge(offer, 10);
        for (var loss = 0; loss < 5; loss++)
        {
            Failures.ShouldBe(0);
            _rig.Advance(TimeSpan.FromSeconds(1));
            Acknowledge(offer, 0);
            Acknowledge(offer, 10);
        }

        Failures.ShouldBe(1);
        _rig.Log.Warnings.ShouldContain(line => line.Contains("it lost received bytes 5 times", StringComparison.Ordinal));
    }

    [Fact]
    public void Impossible_answers_are_ignored()
    {
        _rig.StoreSnapshot();
        _rig.HoldDisk();
        _rig.Tell(new SendSnapshot(Second, 4, 9));
        _rig.Receive(Second, new SnapshotProgress(0, 0, SnapshotReceipt.Arrived));
        _rig.Election.ShouldBeEmpty("no snapshot was offered");
        _rig.ReleaseDisk();
        _rig.Advance(TimeSpan.FromSeconds(1));
        var offer = TakeOffer();
        Acknowledge(offer with { Transfer = offer.Transfer + 1 }, 0);
        Acknowledge(offer, offer.SizeBytes + 1);
        _rig.Receive(Third, new SnapshotProgress(offer.Transfer, 0, SnapshotReceipt.Wanted));
        _rig.Advance(TimeSpan.FromSeconds(1));
        _rig.TakeSent().ShouldAllBe(sent => sent.Message is SnapshotOffer);
        Acknowledge(offer, 0);
        _rig.TakeSent().ShouldHaveSingleItem().Message.ShouldBeOfType<SnapshotChunk>();
    }

    [Fact]
    public void A_snapshot_that_arrives_damaged_twice_is_replaced_by_a_fresh_one()
    {
        var offer = Begin();
        ReportDamaged(offer);
        Failures.ShouldBe(0, "the damage may be in data that the follower already had");
        _rig.Advance(TimeSpan.FromSeconds(1));
        ReportDamaged(offer);
        Failures.ShouldBe(1);
        _rig.Log.Errors.ShouldHaveSingleItem().ShouldContain("is corrupt on disk");
        _rig.Files.ShouldHaveSingleItem("the only snapshot is kept until there is a new one");
        _rig.TakeSent();

        _rig.Tell(new SendSnapshot(Second, 4, 9));
        _rig.Storage.OfType<SnapshotRequested>().ShouldHaveSingleItem();
        _rig.Take(9, puts: 8);
        _rig.Advance(TimeSpan.FromSeconds(1));
        TakeOffer().Transfer.ShouldNotBe(offer.Transfer);
        _rig.Files.ShouldHaveSingleItem();
    }

    [Fact]
    public void Corruption_in_transit_does_not_mark_the_snapshot_as_damaged()
    {
        var offer = Begin();
        Acknowledge(offer, 0);
        for (var damage = 0; damage < 5; damage++)
        {
            Acknowledge(offer, 10);
            _rig.Receive(Second, new SnapshotProgress(offer.Transfer, 10, SnapshotReceipt.Damaged, "a checksum does not match"));
        }

        Failures.ShouldBe(1, "a transfer fails after five retries");
        _rig.Log.Errors.ShouldBeEmpty();
    }

    [Fact]
    public void A_follower_cannot_forge_a_log_line()
    {
        var offer = Begin();
        _rig.Receive(Second, new SnapshotProgress(offer.Transfer, 0, SnapshotReceipt.Damaged, "one\ntwo"));
        _rig.Receive(Second, new SnapshotProgress(offer.Transfer, 0, SnapshotReceipt.Refused, "one\u2028two"));
        _rig.Log.Warnings.Count.ShouldBe(2);
        _rig.Log.Warnings.ShouldAllBe(line => line.Contains("one?two"));
    }

    private int Failures => _rig.Election.Count(message => message is SnapshotFailed);

    private SnapshotOffer Begin(bool storeSnapshot = true)
    {
        if (storeSnapshot) _rig.StoreSnapshot();
        _rig.Tell(new SendSnapshot(Second, 4, 9));
        _rig.Advance(TimeSpan.FromSeconds(1));
        return TakeOffer();
    }

    private SnapshotOffer TakeOffer() => _rig.TakeSent().Select(sent => sent.Message).OfType<SnapshotOffer>().First();

    private void Acknowledge(SnapshotOffer offer, long offset) =>
        _rig.Receive(Second, new SnapshotProgress(offer.Transfer, offset, SnapshotReceipt.Wanted));

    /// <summary>The member receives the whole snapshot and rejects it.</summary>
    private void ReportDamaged(SnapshotOffer offer)
    {
        Acknowledge(offer, 0);
        Acknowledge(offer, 10);
        _rig.Receive(Second, new SnapshotProgress(offer.Transfer, 0, SnapshotReceipt.Damaged, "its SHA-256 does not match"));
    }

    private void Repeat(TimeSpan time, Action action)
    {
        for (var elapsed = TimeSpan.Zero; elapsed < time; elapsed += TimeSpan.FromSeconds(0.5))
        {
            action();
            _rig.Advance(TimeSpan.FromSeconds(0.5));
        }
    }
}
