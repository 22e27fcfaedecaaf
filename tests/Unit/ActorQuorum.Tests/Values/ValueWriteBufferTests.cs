using ActorQuorum.TestKit.Cluster;

namespace ActorQuorum.Tests.Values;

public sealed class ValueWriteBufferTests
{
    private const int MaxBatches = 32;

    private readonly ValueFixture _fixture = new();
    private int _drains;

    public ValueWriteBufferTests() => _fixture.Values.WriteBuffer.Drained = () => _drains++;

    [Fact]
    public void Applying_pauses_above_the_limit_and_resumes_after_a_write()
    {
        Put(MaxBatches);
        _fixture.Values.WriteBuffer.IsFull.ShouldBeFalse();
        Put(1);
        _fixture.Values.WriteBuffer.IsFull.ShouldBeTrue();

        _fixture.Values.WriteBuffer.WriteNext().ShouldBe(4000);
        (_fixture.Values.WriteBuffer.IsFull, _drains).ShouldBe((false, 1));
        _fixture.Values.WriteBuffer.WriteAll();
        (_fixture.Values.WriteBuffer.SizeBytes, _fixture.FileBytes, _drains).ShouldBe((0, 33_000, 1));
    }

    [Fact]
    public void A_full_disk_keeps_the_values_in_memory_and_does_not_pause_applying()
    {
        Put(MaxBatches + 1);
        var digest = _fixture.Digest;
        _fixture.Disk.CapacityBytes = 0;
        _fixture.Values.WriteBuffer.WriteAll();
        (_fixture.Values.WriteBuffer.IsDiskFull, _fixture.Values.WriteBuffer.IsFull, _drains, _fixture.Digest)
            .ShouldBe((true, false, 1, digest));

        _fixture.Disk.CapacityBytes = long.MaxValue;
        _fixture.Values.WriteBuffer.WriteAll();
        (_fixture.Values.WriteBuffer.IsDiskFull, _fixture.FileBytes, _fixture.Digest).ShouldBe((false, 33_000, digest));
    }

    /// <summary>Under a load of such commands, the state is published only while one of them is unfinished.</summary>
    [Fact]
    public void Earlier_values_are_written_while_a_command_waits_for_the_disk()
    {
        _fixture.Fill(1);
        _fixture.Store.Begin(10, StringCommands.Put("new", ValueFixture.Text("new"))).ShouldNotBeNull();
        _fixture.Store.Begin(11, StringCommands.CompareAndSet(
            ValueFixture.Key(0), _fixture.Get(ValueFixture.Key(0)), ValueFixture.Text("later"))).ShouldBeNull();
        _fixture.Store.Current.BackgroundWork!();
        _fixture.Store.NotifyPublished();
        _fixture.Values.WriteBuffer.SizeBytes.ShouldBe(1000);
    }

    private void Put(int count)
    {
        for (var i = 0; i < count; i++) _fixture.Put("key", ValueFixture.Text($"{_fixture.Index}"));
    }
}
