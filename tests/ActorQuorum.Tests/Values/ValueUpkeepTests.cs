using System.Text;
using ActorQuorum.Actors;
using ActorQuorum.DataDirectories.Live;
using ActorQuorum.Durability.Values;
using ActorQuorum.Platform.Files;

namespace ActorQuorum.Tests.Values;

/// <summary>The snapshots, the reclaimer and the checker of an UpkeepActor.</summary>
public sealed class ValueUpkeepTests
{
    private const int RateBytes = 1 << 20;

    private static readonly TimeSpan s_second = TimeSpan.FromSeconds(1);

    private readonly ValueRig _rig = new(ValueRig.Options with { FileBytes = 4 << 20 });

    [Fact]
    public void A_snapshot_after_a_small_change_writes_the_index_and_the_new_value()
    {
        var actor = new ValueActorRig(_rig);
        _rig.Fill(100, 10_000);
        actor.TakeSnapshot();
        var before = _rig.Files.WrittenBytes;

        // This value is less than a batch, so only the snapshot writes and flushes it.
        _rig.Put("new", ValueRig.Text("new", 500));
        actor.TakeSnapshot();
        (_rig.Files.WrittenBytes - before, _rig.Files.ReadBytes).ShouldBe((500, 0));
        _rig.Snapshots.Newest!.SizeBytes.ShouldBeLessThan(100 * 60);

        var digest = _rig.Digest;
        _rig.Restart();
        _rig.Digest.ShouldBe(digest);
    }

    [Fact]
    public void An_emptied_file_stays_until_no_snapshot_refers_to_it()
    {
        var actor = new ValueActorRig(_rig);
        _rig.Fill(10, 10_000);
        actor.TakeSnapshot();
        var first = _rig.Snapshots.Newest!;
        var export = _rig.Snapshots.Open(first);

        _rig.Fill(10, 10_000);
        _rig.Compact();
        actor.Run(s_second);
        (_rig.FileBytes, actor.WantsSnapshot).ShouldBe((300_000, true));

        actor.TakeSnapshot();
        export.Read(0, new byte[export.Length]).ShouldBeGreaterThan(100_000);
        _rig.FileBytes.ShouldBe(300_000);

        export.Dispose();
        _rig.Snapshots.Release(first);
        _rig.Snapshots.DeleteOlder();
        actor.Run(s_second);
        _rig.FileBytes.ShouldBe(100_000);
    }

    [Fact]
    public void The_reclaimer_keeps_to_its_rate()
    {
        _rig.Fill(100, 100_000);
        _rig.Fill(100, 100, every: 2);
        _rig.Compact();
        CheckRate(new(_rig, new() { MaintenanceRateBytes = RateBytes }));
        _rig.FileBytes.ShouldBeInRange(_rig.UsedBytes, _rig.UsedBytes * 3 / 2);
    }

    [Fact]
    public void The_checker_waits_for_its_interval_keeps_to_its_rate_and_finds_damage()
    {
        _rig.Fill(50, 100_000);
        _rig.Damage(ValueRig.Key(49));
        var actor = new ValueActorRig(_rig, new() { MaintenanceRateBytes = RateBytes, CheckInterval = 20 * s_second });
        actor.Peers.IsUp = false;
        actor.Run(19.9 * s_second);
        _rig.Files.ReadBytes.ShouldBe(0);

        CheckRate(actor);
        _rig.Files.ReadBytes.ShouldBe(_rig.UsedBytes);
        _rig.Values.Damaged.List().ShouldBe([_rig.Find(ValueRig.Key(49))]);
    }

    [Fact]
    public void The_checker_continues_its_interval_and_its_scan_after_a_restart()
    {
        _rig.Fill(10, 1000);
        var (files, now) = (new MemoryFiles(), new ValueActorRig(_rig).Now);
        files.CreateDirectory("data");
        var before = new CheckTimes(files, "data");
        before.OnValuesChecked(now - (19 * s_second));
        before.OnValuesCheckedBelow(Encoding.UTF8.GetBytes(ValueRig.Key(6)));
        before.Save(now);

        var actor = new ValueActorRig(_rig, new() { CheckInterval = 20 * s_second }, new(files, "data"));
        actor.Run(0.9 * s_second);
        _rig.Files.ReadBytes.ShouldBe(0);
        actor.Run(s_second);
        _rig.Files.ReadBytes.ShouldBe(4000);
    }

    [Fact]
    public void Damage_leads_to_a_check_of_its_file()
    {
        _rig.Fill(10);
        _rig.Values.Writer.Seal();
        _rig.Put("elsewhere", ValueRig.Text("elsewhere"));
        _rig.Values.New.WriteAll();
        foreach (var key in new[] { ValueRig.Key(2), ValueRig.Key(7), "elsewhere" }) _rig.Damage(key);
        Should.Throw<ValueUnavailableException>(() => _rig.Get(ValueRig.Key(2)));

        var actor = new ValueActorRig(_rig, new() { CheckInterval = null });
        actor.Peers.IsUp = false;
        actor.Run(s_second);
        _rig.Values.Damaged.List().ShouldBe([_rig.Find(ValueRig.Key(2)), _rig.Find(ValueRig.Key(7))]);
    }

    /// <summary>The work must read about five seconds' worth. It can be one step and one value ahead of its rate.</summary>
    private void CheckRate(ValueActorRig actor)
    {
        actor.Run(2 * s_second);
        _rig.Files.ReadBytes.ShouldBeInRange(RateBytes, (2 * RateBytes) + UpkeepDisk.PieceBytes + 250_000);
        actor.Run(5 * s_second);
    }
}
