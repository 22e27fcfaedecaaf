using ActorQuorum.Durability.Values;
using ActorQuorum.TestKit.Cluster;

namespace ActorQuorum.Tests.Values;

public sealed class ReclaimPassTests
{
    private const int Keys = 96;

    private readonly ValueRig _rig = new();

    public ReclaimPassTests() => _rig.Fill(Keys);

    [Fact]
    public void Passes_leave_less_than_half_as_much_garbage_as_values()
    {
        foreach (var every in new[] { 1, 2, 3, 2, 5, 1, 2 }) _rig.Fill(Keys, every: every);
        _rig.Compact();
        var digest = _rig.Digest;
        for (var passes = 0; _rig.Reclaim().RetiredFiles > 0; passes++) passes.ShouldBeLessThan(5);

        _rig.FileBytes.ShouldBeInRange(Keys * 1000, Keys * 1500);
        _rig.Restart();
        _rig.Digest.ShouldBe(digest);
    }

    [Fact]
    public void History_and_mostly_used_files_are_left_alone()
    {
        _rig.Fill(Keys, every: 8);
        _rig.Compact();
        _rig.Fill(Keys);
        var pass = _rig.Reclaim();
        (pass.RetiredFiles, pass.MovedBytes).ShouldBe((0, 0));
    }

    [Fact]
    public void Commands_between_the_steps_lose_no_value()
    {
        OverwriteHalf();
        var (step, expected) = (0, Enumerable.Range(0, Keys).Select(i => _rig.Get(ValueRig.Key(i))).ToArray());
        _rig.Reclaim(() =>
        {
            var key = ++step * 37 % Keys;
            _rig.Put(ValueRig.Key(key), expected[key] = ValueRig.Text($"step {step}"));
            _rig.Values.New.WriteAll();
            if (step % 10 == 0) _rig.Compact();
        }).MovedBytes.ShouldBePositive();

        _rig.Restart();
        Enumerable.Range(0, Keys).Select(i => _rig.Get(ValueRig.Key(i))).ShouldBe(expected);
        Should.NotThrow(() => _rig.Digest);
    }

    [Fact]
    public void An_old_view_follows_a_moved_value_and_does_not_mistake_a_freed_one_for_damage()
    {
        var (view, kept) = (_rig.Store.View, _rig.Get(ValueRig.Key(1)));
        OverwriteHalf();
        _rig.Reclaim();
        StoredText.ReadValue(view.Query(StoredText.Get(ValueRig.Key(1)))).ShouldBe(kept);
        Should.Throw<ValueUnavailableException>(() => view.Query(StoredText.Get(ValueRig.Key(0)))).Problem.ShouldBe(ValueProblem.Gone);
        _rig.Values.Damaged.Count.ShouldBe(0);
    }

    [Fact]
    public void A_value_can_move_while_it_is_being_read()
    {
        var kept = _rig.Get(ValueRig.Key(1));
        OverwriteHalf();
        _rig.Files.BeforeRead = () =>
        {
            _rig.Files.BeforeRead = null;
            _rig.Reclaim().MovedBytes.ShouldBePositive();
        };
        _rig.Get(ValueRig.Key(1)).ShouldBe(kept);
    }

    [Fact]
    public void A_file_with_a_damaged_value_stays()
    {
        OverwriteHalf();
        var digest = _rig.Digest;
        _rig.Damage(ValueRig.Key(1));
        _rig.Reclaim().RetiredFiles.ShouldBe(5);
        _rig.Values.Damaged.List().ShouldBe([_rig.Find(ValueRig.Key(1))]);

        _rig.Damage(ValueRig.Key(1));
        _rig.Digest.ShouldBe(digest);
    }

    [Fact]
    public void A_disk_that_fills_up_ends_the_pass_and_loses_nothing()
    {
        OverwriteHalf();
        var (digest, before) = (_rig.Digest, _rig.Files.WrittenBytes);
        _rig.Reclaim(() =>
        {
            var fillsNow = _rig.Files.WrittenBytes > before && _rig.Disk.CapacityBytes > 0;
            _rig.Disk.CapacityBytes = fillsNow ? 0 : long.MaxValue;
        }).RetiredFiles.ShouldBe(0);
        _rig.Digest.ShouldBe(digest);
    }

    [Fact]
    public void Small_files_are_merged()
    {
        for (var i = 0; i < 5; i++)
        {
            _rig.Fill(1, 100);
            _rig.Values.Writer.Seal();
        }

        var pass = _rig.Reclaim(mergesBelowBytes: 200);
        (pass.RetiredFiles, pass.MovedBytes).ShouldBe((5, 500));
    }

    private void OverwriteHalf()
    {
        _rig.Fill(Keys, every: 2);
        _rig.Compact();
    }
}
