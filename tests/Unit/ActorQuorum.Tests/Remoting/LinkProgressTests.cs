using ActorQuorum.Remoting.Sockets;

namespace ActorQuorum.Tests.Remoting;

public sealed class LinkProgressTests
{
    private static readonly TimeSpan s_stallTimeout = TimeSpan.FromSeconds(5);

    private readonly ManualTime _time = new();
    private readonly LinkProgress _progress;

    public LinkProgressTests() => _progress = new(_time, s_stallTimeout);

    [Fact]
    public void Only_a_lasting_backlog_gets_receipts_and_only_a_few_in_a_second()
    {
        ReadPartOfFrame().ShouldBeFalse();
        _time.Advance(LinkProgress.SlowFrameTime);
        _progress.RecordRead(hasCompletedFrame: true, isInsideFrame: false).ShouldBeFalse();
        ReadPartOfFrame().ShouldBeFalse();
        _time.Advance(LinkProgress.SlowFrameTime);
        _progress.RecordRead(hasCompletedFrame: true, isInsideFrame: true).ShouldBeTrue();
        ReadPartOfFrame().ShouldBeFalse();
    }

    [Fact]
    public void A_receipt_counts_until_the_stall_timeout()
    {
        _progress.ReceiptAge.ShouldBeNull();
        _progress.RecordReceipt();
        _time.Advance(s_stallTimeout / 2);
        _progress.ReceiptAge.ShouldBe(s_stallTimeout / 2);
        _time.Advance(s_stallTimeout / 2);
        _progress.ReceiptAge.ShouldBeNull();
    }

    [Fact]
    public void A_frame_is_arriving_slowly_until_its_bytes_stop()
    {
        ReadPartOfFrame();
        _progress.IsSlowFrameArriving.ShouldBeFalse();
        _time.Advance(s_stallTimeout * 2);
        ReadPartOfFrame();
        _progress.IsSlowFrameArriving.ShouldBeTrue();
        _time.Advance(s_stallTimeout);
        _progress.IsSlowFrameArriving.ShouldBeFalse();
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void The_next_frame_does_not_inherit_the_delay(bool isInsideNextFrame)
    {
        ReadPartOfFrame();
        _time.Advance(LinkProgress.SlowFrameTime);
        _progress.RecordRead(hasCompletedFrame: true, isInsideNextFrame);
        _progress.IsSlowFrameArriving.ShouldBeFalse();
    }

    private bool ReadPartOfFrame() => _progress.RecordRead(hasCompletedFrame: false, isInsideFrame: true);
}
