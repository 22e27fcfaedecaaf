using ActorQuorum.Actors.Shared;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Remoting.Messages;
using static ActorQuorum.Tests.Actors.Snapshots.MaintenanceActorFixture;

namespace ActorQuorum.Tests.Actors.Snapshots;

/// <summary>A transfer always ends, no matter how the follower responds.</summary>
[Trait("Row", "RP-8")]
public sealed class SnapshotSendingTests
{
    private readonly MaintenanceActorFixture _fixture = new();

    [Fact]
    public void A_transfer_withdrawn_during_a_read_closes_its_file()
    {
        var offer = Begin();
        _fixture.HoldDisk();
        Acknowledge(offer, 0);
        _fixture.Tell(new CancelSnapshotTransfer(Second));
        _fixture.Take(12);
        _fixture.TakeSent();
        _fixture.ReleaseDisk();
        _fixture.Advance(TimeSpan.FromSeconds(1));
        _fixture.TakeSent().ShouldBeEmpty();
        _fixture.Files.ShouldHaveSingleItem("the snapshot is no longer kept for the transfer").ShouldContain("12");
    }

    [Fact]
    public void A_request_that_waited_until_a_later_term_is_dropped()
    {
        _fixture.Tell(new SendSnapshot(Second, SnapshotFixture.Metadata(9).Term - 1, 9));
        _fixture.Take(9);
        _fixture.Advance(TimeSpan.FromSeconds(1));
        _fixture.TakeSent().ShouldBeEmpty();
    }

    /// <summary>Heartbeats share the connection, so they queue behind the chunks.</summary>
    [Fact]
    public void At_most_256_KiB_are_sent_without_an_answer()
    {
        _fixture.Take(9, puts: 20_000);
        var offer = Begin(storeSnapshot: false);
        offer.SizeBytes.ShouldBeGreaterThan(512 << 10);
        Acknowledge(offer, 0);
        _fixture.Advance(TimeSpan.FromSeconds(0.2));
        SentBytes().ShouldBe(256 << 10);
        Acknowledge(offer, 64 << 10);
        SentBytes().ShouldBe(64 << 10);

        int SentBytes() => _fixture.TakeSent().Sum(sent => ((SnapshotChunk)sent.Message).Bytes.Length);
    }

    [Fact]
    public void A_transfer_without_progress_fails()
    {
        var offer = Begin();
        for (var second = 0; second < 59; second++)
        {
            Acknowledge(offer, 0);
            _fixture.Advance(TimeSpan.FromSeconds(1));
        }

        Failures.ShouldBe(0);
        Acknowledge(offer, 10);
        for (var second = 0; second < 59; second++)
        {
            Acknowledge(offer, 10);
            _fixture.Advance(TimeSpan.FromSeconds(1));
        }

        Failures.ShouldBe(0, "the transfer made progress");
        Acknowledge(offer, 10);
        _fixture.Advance(TimeSpan.FromSeconds(2));
        Failures.ShouldBe(1);
        _fixture.Log.Warnings.ShouldContain(line => line.Contains("no progress after byte 10", StringComparison.Ordinal));
    }

    [Fact]
    public void A_chunk_on_a_slow_link_is_neither_repeated_nor_given_up()
    {
        var offer = Begin();
        Acknowledge(offer, 0);
        _fixture.TakeSent().ShouldHaveSingleItem().Message.ShouldBeOfType<SnapshotChunk>();
        _fixture.Peers.ReceiptAge = TimeSpan.FromSeconds(2);
        _fixture.Advance(TimeSpan.FromSeconds(90));
        _fixture.TakeSent().ShouldBeEmpty();
        Failures.ShouldBe(0);

        _fixture.Peers.ReceiptAge = null;
        _fixture.Advance(TimeSpan.FromSeconds(8.5));
        Failures.ShouldBe(1, "the last receipt is ten seconds old");
    }

    [Fact]
    public void A_follower_gets_limited_time_to_read_a_complete_snapshot()
    {
        _fixture.Take(9, puts: 20_000);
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
            _fixture.Advance(TimeSpan.FromSeconds(1));
            Acknowledge(offer, 0);
            Acknowledge(offer, 10);
        }

        Failures.ShouldBe(1);
        _fixture.Log.Warnings.ShouldContain(line => line.Contains("it lost received bytes 5 times", StringComparison.Ordinal));
    }

    [Fact]
    public void Impossible_answers_are_ignored()
    {
        _fixture.StoreSnapshot();
        _fixture.HoldDisk();
        _fixture.Tell(new SendSnapshot(Second, 4, 9));
        _fixture.Receive(Second, new SnapshotProgress(0, 0, SnapshotReceipt.Arrived));
        _fixture.Election.ShouldBeEmpty("no snapshot was offered");
        _fixture.ReleaseDisk();
        _fixture.Advance(TimeSpan.FromSeconds(1));
        var offer = TakeOffer();
        Acknowledge(offer with { Transfer = offer.Transfer + 1 }, 0);
        Acknowledge(offer, offer.SizeBytes + 1);
        _fixture.Receive(Third, new SnapshotProgress(offer.Transfer, 0, SnapshotReceipt.Wanted));
        _fixture.Advance(TimeSpan.FromSeconds(1));
        _fixture.TakeSent().ShouldAllBe(sent => sent.Message is SnapshotOffer);
        Acknowledge(offer, 0);
        _fixture.TakeSent().ShouldHaveSingleItem().Message.ShouldBeOfType<SnapshotChunk>();
    }

    [Fact]
    public void A_snapshot_that_arrives_damaged_twice_is_replaced_by_a_fresh_one()
    {
        var offer = Begin();
        ReportDamaged(offer);
        Failures.ShouldBe(0, "the damage may be in data that the follower already had");
        _fixture.Advance(TimeSpan.FromSeconds(1));
        ReportDamaged(offer);
        Failures.ShouldBe(1);
        _fixture.Log.Errors.ShouldHaveSingleItem().ShouldContain("is corrupt on disk");
        _fixture.Files.ShouldHaveSingleItem("the only snapshot is kept until there is a new one");
        _fixture.TakeSent();

        _fixture.Tell(new SendSnapshot(Second, 4, 9));
        _fixture.Storage.OfType<SnapshotRequested>().ShouldHaveSingleItem();
        _fixture.Take(9, puts: 8);
        _fixture.Advance(TimeSpan.FromSeconds(1));
        TakeOffer().Transfer.ShouldNotBe(offer.Transfer);
        _fixture.Files.ShouldHaveSingleItem();
    }

    [Fact]
    public void Corruption_in_transit_does_not_mark_the_snapshot_as_damaged()
    {
        var offer = Begin();
        Acknowledge(offer, 0);
        for (var damage = 0; damage < 5; damage++)
        {
            Acknowledge(offer, 10);
            _fixture.Receive(Second, new SnapshotProgress(offer.Transfer, 10, SnapshotReceipt.Damaged, "a checksum does not match"));
        }

        Failures.ShouldBe(1, "a transfer fails after five retries");
        _fixture.Log.Errors.ShouldBeEmpty();
    }

    [Fact]
    public void A_follower_cannot_forge_a_log_line()
    {
        var offer = Begin();
        _fixture.Receive(Second, new SnapshotProgress(offer.Transfer, 0, SnapshotReceipt.Damaged, "one\ntwo"));
        _fixture.Receive(Second, new SnapshotProgress(offer.Transfer, 0, SnapshotReceipt.Refused, "one\u2028two"));
        _fixture.Log.Warnings.Count.ShouldBe(2);
        _fixture.Log.Warnings.ShouldAllBe(line => line.Contains("one?two"));
    }

    private int Failures => _fixture.Election.Count(message => message is SnapshotFailed);

    private SnapshotOffer Begin(bool storeSnapshot = true)
    {
        if (storeSnapshot) _fixture.StoreSnapshot();
        _fixture.Tell(new SendSnapshot(Second, 4, 9));
        _fixture.Advance(TimeSpan.FromSeconds(1));
        return TakeOffer();
    }

    private SnapshotOffer TakeOffer() => _fixture.TakeSent().Select(sent => sent.Message).OfType<SnapshotOffer>().First();

    private void Acknowledge(SnapshotOffer offer, long offset) =>
        _fixture.Receive(Second, new SnapshotProgress(offer.Transfer, offset, SnapshotReceipt.Wanted));

    /// <summary>The member receives the whole snapshot and rejects it.</summary>
    private void ReportDamaged(SnapshotOffer offer)
    {
        Acknowledge(offer, 0);
        Acknowledge(offer, 10);
        _fixture.Receive(Second, new SnapshotProgress(offer.Transfer, 0, SnapshotReceipt.Damaged, "its SHA-256 does not match"));
    }

    private void Repeat(TimeSpan time, Action action)
    {
        for (var elapsed = TimeSpan.Zero; elapsed < time; elapsed += TimeSpan.FromSeconds(0.5))
        {
            action();
            _fixture.Advance(TimeSpan.FromSeconds(0.5));
        }
    }
}
