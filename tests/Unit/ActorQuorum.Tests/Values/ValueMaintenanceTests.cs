using System.Text;
using ActorQuorum.Actors.Shared;
using ActorQuorum.DataDirectories.Live;
using ActorQuorum.Durability.Values;
using ActorQuorum.Platform.Files;

namespace ActorQuorum.Tests.Values;

/// <summary>The snapshots, the reclaimer and the checker of an MaintenanceActor.</summary>
public sealed class ValueMaintenanceTests
{
    private const int RateBytes = 1 << 20;

    private static readonly TimeSpan s_second = TimeSpan.FromSeconds(1);

    private readonly ValueFixture _fixture = new(ValueFixture.Options with { FileBytes = 4 << 20 });

    [Fact]
    public void A_snapshot_after_a_small_change_writes_the_index_and_the_new_value()
    {
        var actor = new ValueActorFixture(_fixture);
        _fixture.Fill(100, 10_000);
        actor.TakeSnapshot();
        var before = _fixture.Files.WrittenBytes;

        // This value is less than a batch, so only the snapshot writes and flushes it.
        _fixture.Put("new", ValueFixture.Text("new", 500));
        actor.TakeSnapshot();
        (_fixture.Files.WrittenBytes - before, _fixture.Files.ReadBytes).ShouldBe((500, 0));
        _fixture.Snapshots.Newest!.SizeBytes.ShouldBeLessThan(100 * 60);

        var digest = _fixture.Digest;
        _fixture.Restart();
        _fixture.Digest.ShouldBe(digest);
    }

    [Fact]
    public void An_emptied_file_stays_until_no_snapshot_refers_to_it()
    {
        var actor = new ValueActorFixture(_fixture);
        _fixture.Fill(10, 10_000);
        actor.TakeSnapshot();
        var first = _fixture.Snapshots.Newest!;
        var export = _fixture.Snapshots.Open(first);

        _fixture.Fill(10, 10_000);
        _fixture.Compact();
        actor.Run(s_second);
        (_fixture.FileBytes, actor.WantsSnapshot).ShouldBe((300_000, true));

        actor.TakeSnapshot();
        export.Read(0, new byte[export.Length]).ShouldBeGreaterThan(100_000);
        _fixture.FileBytes.ShouldBe(300_000);

        export.Dispose();
        _fixture.Snapshots.Release(first);
        _fixture.Snapshots.DeleteOlder();
        actor.Run(s_second);
        _fixture.FileBytes.ShouldBe(100_000);
    }

    [Fact]
    public void The_reclaimer_keeps_to_its_rate()
    {
        _fixture.Fill(100, 100_000);
        _fixture.Fill(100, 100, every: 2);
        _fixture.Compact();
        CheckRate(new(_fixture, new() { MaintenanceRateBytes = RateBytes }));
        _fixture.FileBytes.ShouldBeInRange(_fixture.UsedBytes, _fixture.UsedBytes * 3 / 2);
    }

    [Fact]
    public void The_checker_waits_for_its_interval_keeps_to_its_rate_and_finds_damage()
    {
        _fixture.Fill(50, 100_000);
        _fixture.Damage(ValueFixture.Key(49));
        var actor = new ValueActorFixture(_fixture, new() { MaintenanceRateBytes = RateBytes, CheckInterval = 20 * s_second });
        actor.Peers.IsUp = false;
        actor.Run(19.9 * s_second);
        _fixture.Files.ReadBytes.ShouldBe(0);

        CheckRate(actor);
        _fixture.Files.ReadBytes.ShouldBe(_fixture.UsedBytes);
        _fixture.Values.RepairQueue.List().ShouldBe([_fixture.Find(ValueFixture.Key(49))]);
    }

    [Fact]
    public void The_checker_continues_its_interval_and_its_scan_after_a_restart()
    {
        _fixture.Fill(10, 1000);
        var (files, now) = (new MemoryFiles(), new ValueActorFixture(_fixture).Now);
        files.CreateDirectory("data");
        var before = new CheckTimes(files, "data");
        before.OnValuesChecked(now - (19 * s_second));
        before.OnValuesCheckedBelow(Encoding.UTF8.GetBytes(ValueFixture.Key(6)));
        before.Save(now);

        var actor = new ValueActorFixture(_fixture, new() { CheckInterval = 20 * s_second }, new(files, "data"));
        actor.Run(0.9 * s_second);
        _fixture.Files.ReadBytes.ShouldBe(0);
        actor.Run(s_second);
        _fixture.Files.ReadBytes.ShouldBe(4000);
    }

    [Fact]
    public void Damage_leads_to_a_check_of_its_file()
    {
        _fixture.Fill(10);
        _fixture.Values.Writer.Seal();
        _fixture.Put("elsewhere", ValueFixture.Text("elsewhere"));
        _fixture.Values.WriteBuffer.WriteAll();
        foreach (var key in new[] { ValueFixture.Key(2), ValueFixture.Key(7), "elsewhere" }) _fixture.Damage(key);
        Should.Throw<ValueUnavailableException>(() => _fixture.Get(ValueFixture.Key(2)));

        var actor = new ValueActorFixture(_fixture, new() { CheckInterval = null });
        actor.Peers.IsUp = false;
        actor.Run(s_second);
        _fixture.Values.RepairQueue.List().ShouldBe([_fixture.Find(ValueFixture.Key(2)), _fixture.Find(ValueFixture.Key(7))]);
    }

    /// <summary>The work must read about five seconds' worth. It can be one step and one value ahead of its rate.</summary>
    private void CheckRate(ValueActorFixture actor)
    {
        actor.Run(2 * s_second);
        _fixture.Files.ReadBytes.ShouldBeInRange(RateBytes, (2 * RateBytes) + MaintenanceDiskQueue.PieceBytes + 250_000);
        actor.Run(5 * s_second);
    }
}
