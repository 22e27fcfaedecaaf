using ActorQuorum.Durability.Values;
using ActorQuorum.TestKit.Cluster;

namespace ActorQuorum.Tests.Values;

public sealed class ValueFileGcPassTests
{
    private const int Keys = 96;

    private readonly ValueFixture _fixture = new();

    public ValueFileGcPassTests() => _fixture.Fill(Keys);

    [Fact]
    public void Passes_leave_less_than_half_as_much_garbage_as_values()
    {
        foreach (var every in new[] { 1, 2, 3, 2, 5, 1, 2 }) _fixture.Fill(Keys, every: every);
        _fixture.Compact();
        var digest = _fixture.Digest;
        for (var passes = 0; _fixture.Reclaim().RetiredFiles > 0; passes++) passes.ShouldBeLessThan(5);

        _fixture.FileBytes.ShouldBeInRange(Keys * 1000, Keys * 1500);
        _fixture.Restart();
        _fixture.Digest.ShouldBe(digest);
    }

    /// <summary>Files grow with the store, so a store that has shrunk can have files that are larger than a pass's usual limit.</summary>
    [Fact]
    public void A_file_with_more_live_values_than_the_limit_of_a_pass_is_reclaimed()
    {
        var fixture = new ValueFixture(new() { BatchBytes = 1 << 20, FileBytes = 1000 });
        fixture.Fill(keys: 40);
        fixture.Values.Files.All.ShouldHaveSingleItem().SizeBytes.ShouldBe(40_000);
        fixture.Fill(keys: 30);
        fixture.Compact();

        fixture.Reclaim().MovedBytes.ShouldBe(10_000);

        fixture.FileBytes.ShouldBe(40_000);
    }

    [Fact]
    public void History_and_mostly_used_files_are_left_alone()
    {
        _fixture.Fill(Keys, every: 8);
        _fixture.Compact();
        _fixture.Fill(Keys);
        var pass = _fixture.Reclaim();
        (pass.RetiredFiles, pass.MovedBytes).ShouldBe((0, 0));
    }

    [Fact]
    public void Commands_between_the_steps_lose_no_value()
    {
        OverwriteHalf();
        var (step, expected) = (0, Enumerable.Range(0, Keys).Select(i => _fixture.Get(ValueFixture.Key(i))).ToArray());
        _fixture.Reclaim(() =>
        {
            var key = ++step * 37 % Keys;
            _fixture.Put(ValueFixture.Key(key), expected[key] = ValueFixture.Text($"step {step}"));
            _fixture.Values.WriteBuffer.WriteAll();
            if (step % 10 == 0) _fixture.Compact();
        }).MovedBytes.ShouldBePositive();

        _fixture.Restart();
        Enumerable.Range(0, Keys).Select(i => _fixture.Get(ValueFixture.Key(i))).ShouldBe(expected);
        Should.NotThrow(() => _fixture.Digest);
    }

    [Fact]
    public void An_old_view_follows_a_moved_value_and_does_not_mistake_a_freed_one_for_damage()
    {
        var (view, kept) = (_fixture.Store.View, _fixture.Get(ValueFixture.Key(1)));
        OverwriteHalf();
        _fixture.Reclaim();
        StringCommands.ReadValue(view.Query(StringCommands.Get(ValueFixture.Key(1)))).ShouldBe(kept);
        Should.Throw<ValueUnavailableException>(() => view.Query(StringCommands.Get(ValueFixture.Key(0))))
            .Problem.ShouldBe(ValueProblem.Deleted);
        _fixture.Values.RepairQueue.Count.ShouldBe(0);
    }

    [Fact]
    public void A_value_can_move_while_it_is_being_read()
    {
        var kept = _fixture.Get(ValueFixture.Key(1));
        OverwriteHalf();
        _fixture.Files.BeforeRead = () =>
        {
            _fixture.Files.BeforeRead = null;
            _fixture.Reclaim().MovedBytes.ShouldBePositive();
        };
        _fixture.Get(ValueFixture.Key(1)).ShouldBe(kept);
    }

    [Fact]
    public void A_file_with_a_damaged_value_stays()
    {
        OverwriteHalf();
        var digest = _fixture.Digest;
        _fixture.Damage(ValueFixture.Key(1));
        _fixture.Reclaim().RetiredFiles.ShouldBe(5);
        _fixture.Values.RepairQueue.List().ShouldBe([_fixture.Find(ValueFixture.Key(1))]);

        _fixture.Damage(ValueFixture.Key(1));
        _fixture.Digest.ShouldBe(digest);
    }

    [Fact]
    public void A_disk_that_fills_up_ends_the_pass_and_loses_nothing()
    {
        OverwriteHalf();
        var (digest, before) = (_fixture.Digest, _fixture.Files.WrittenBytes);
        _fixture.Reclaim(() =>
        {
            var fillsNow = _fixture.Files.WrittenBytes > before && _fixture.Disk.CapacityBytes > 0;
            _fixture.Disk.CapacityBytes = fillsNow ? 0 : long.MaxValue;
        }).RetiredFiles.ShouldBe(0);
        _fixture.Digest.ShouldBe(digest);
    }

    [Fact]
    public void Small_files_are_merged()
    {
        for (var i = 0; i < 5; i++)
        {
            _fixture.Fill(1, 100);
            _fixture.Values.Writer.Seal();
        }

        var pass = _fixture.Reclaim(mergesBelowBytes: 200);
        (pass.RetiredFiles, pass.MovedBytes).ShouldBe((5, 500));
    }

    private void OverwriteHalf()
    {
        _fixture.Fill(Keys, every: 2);
        _fixture.Compact();
    }
}
