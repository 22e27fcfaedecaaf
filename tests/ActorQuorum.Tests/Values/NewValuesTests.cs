using ActorQuorum.TestKit.Cluster;

namespace ActorQuorum.Tests.Values;

public sealed class NewValuesTests
{
    private const int MaxBatches = 32;

    private readonly ValueRig _rig = new();
    private int _drains;

    public NewValuesTests() => _rig.Values.New.Drained = () => _drains++;

    [Fact]
    public void Applying_pauses_above_the_limit_and_resumes_after_a_write()
    {
        Put(MaxBatches);
        _rig.Values.New.IsFull.ShouldBeFalse();
        Put(1);
        _rig.Values.New.IsFull.ShouldBeTrue();

        _rig.Values.New.WriteNext().ShouldBe(4000);
        (_rig.Values.New.IsFull, _drains).ShouldBe((false, 1));
        _rig.Values.New.WriteAll();
        (_rig.Values.New.SizeBytes, _rig.FileBytes, _drains).ShouldBe((0, 33_000, 1));
    }

    [Fact]
    public void A_full_disk_keeps_the_values_in_memory_and_does_not_pause_applying()
    {
        Put(MaxBatches + 1);
        var digest = _rig.Digest;
        _rig.Disk.CapacityBytes = 0;
        _rig.Values.New.WriteAll();
        (_rig.Values.New.LacksRoom, _rig.Values.New.IsFull, _drains, _rig.Digest).ShouldBe((true, false, 1, digest));

        _rig.Disk.CapacityBytes = long.MaxValue;
        _rig.Values.New.WriteAll();
        (_rig.Values.New.LacksRoom, _rig.FileBytes, _rig.Digest).ShouldBe((false, 33_000, digest));
    }

    /// <summary>Under a load of such commands, the state is published only while one of them is unfinished.</summary>
    [Fact]
    public void Earlier_values_are_written_while_a_command_waits_for_the_disk()
    {
        _rig.Fill(1);
        _rig.Store.Begin(10, StoredText.Put("new", ValueRig.Text("new"))).ShouldNotBeNull();
        _rig.Store.Begin(11, StoredText.CompareAndSet(ValueRig.Key(0), _rig.Get(ValueRig.Key(0)), ValueRig.Text("later"))).ShouldBeNull();
        _rig.Store.Current.BackgroundWork!();
        _rig.Store.Announce();
        _rig.Values.New.SizeBytes.ShouldBe(1000);
    }

    private void Put(int count)
    {
        for (var i = 0; i < count; i++) _rig.Put("key", ValueRig.Text($"{_rig.Index}"));
    }
}
