using ActorQuorum.Actors.Shared;
using ActorQuorum.Requests;

namespace ActorQuorum.Tests.Actors.Snapshots;

/// <summary>Callers share exported snapshots. Exports are limited in number, duration and disk space.</summary>
[Trait("Row", "RP-8")]
public sealed class SnapshotExportTests
{
    private const int MaxCallers = 16;
    private readonly MaintenanceActorFixture _fixture = new(reserveBytes: 1000);

    [Fact]
    public void Waiting_callers_share_one_fresh_snapshot()
    {
        var callers = RequestExport(3);
        _fixture.Storage.ShouldContain(new SnapshotRequested());
        _fixture.Take(9);
        foreach (var caller in callers) caller.Export!.Header.Index.ShouldBe(9);
        _fixture.Files.ShouldHaveSingleItem();
    }

    [Fact]
    public void A_caller_that_arrives_during_a_snapshot_gets_the_next_snapshot()
    {
        var first = RequestExport();
        _fixture.HoldDisk();
        _fixture.Take(9);
        var late = RequestExport();
        _fixture.ReleaseDisk();
        first.Export.ShouldNotBeNull();
        late.Export.ShouldBeNull("the snapshot began before the request");
        _fixture.Take(12);
        late.Export!.Header.Index.ShouldBe(12);
    }

    [Fact]
    public void Too_many_callers_are_refused()
    {
        var reading = RequestExport(5);
        _fixture.HoldDisk();
        _fixture.Take(9);
        var waiting = RequestExport(MaxCallers - 5);
        var refused = RequestExport();
        refused.Error.ShouldBe(QuorumError.Overloaded);
        refused.Message!.ShouldContain("overloaded: 16 callers are already exporting a snapshot of n1");
        _fixture.ReleaseDisk();
        RequestExport().Error.ShouldBe(QuorumError.Overloaded, "a caller that reads a snapshot counts too");

        reading[0].Export!.Dispose();
        _fixture.Tell(NodeTick.Instance);
        RequestExport().Error.ShouldBeNull();
        RequestExport().Error.ShouldBe(QuorumError.Overloaded);
        _fixture.Tell(new CancelExport(waiting[0].Request));
        RequestExport().Error.ShouldBeNull("one caller has finished");
    }

    [Fact]
    public void A_caller_that_gives_up_makes_room_for_another()
    {
        var callers = RequestExport(MaxCallers);
        _fixture.HoldDisk();
        _fixture.Take(9);
        _fixture.Tell(new CancelExport(callers[3].Request));
        RequestExport().Error.ShouldBeNull();
        RequestExport().Error.ShouldBe(QuorumError.Overloaded);
        _fixture.ReleaseDisk();
        callers[3].Export.ShouldBeNull("no caller is left to dispose of it");
        callers[4].Export.ShouldNotBeNull();
    }

    [Fact]
    public void Callers_keep_at_most_two_old_snapshots()
    {
        var first = RequestExport();
        _fixture.Take(9);
        var second = RequestExport();
        _fixture.Take(10);
        _fixture.Take(11);
        _fixture.Files.Count.ShouldBe(3, "two snapshots with readers, and the newest one");
        var refused = RequestExport();
        refused.Error.ShouldBe(QuorumError.Overloaded);
        refused.Message!.ShouldContain("2 snapshots of n1 are being read");
        first.Export!.Dispose();
        _fixture.Tell(NodeTick.Instance);
        _fixture.Files.Count.ShouldBe(2);
        RequestExport(3).ShouldAllBe(caller => caller.Error == null);
        _fixture.Take(12);
        RequestExport().Error.ShouldBe(QuorumError.Overloaded, "the three callers read the second snapshot");
        second.Export!.Dispose();
        _fixture.Tell(NodeTick.Instance);
        RequestExport().Error.ShouldBeNull();
    }

    [Fact]
    public void A_snapshot_in_progress_counts_towards_the_limit()
    {
        RequestExport();
        _fixture.Take(9);
        RequestExport();
        _fixture.HoldDisk();
        _fixture.Take(10);
        RequestExport().Error.ShouldBe(QuorumError.Overloaded);
    }

    [Fact]
    public void The_export_of_an_old_snapshot_is_cancelled_when_the_disk_is_full()
    {
        var slow = RequestExport();
        _fixture.Take(9);
        _fixture.Take(10);
        slow.Export!.Aborted.IsCancellationRequested.ShouldBeFalse("both snapshots fit");
        _fixture.Disk.CapacityBytes = _fixture.Disk.UsedBytes + 400;
        _fixture.Take(11);
        slow.Export.Aborted.IsCancellationRequested.ShouldBeTrue();
        Should.Throw<QuorumException>(() => slow.Export.Read(0, new byte[8])).Error.ShouldBe(QuorumError.NoSpace);
        _fixture.Log.Warnings.ShouldContain(
            line => line.Contains("is cancelling the export of its snapshot up to entry 9", StringComparison.Ordinal));
        slow.Export.Dispose();
        _fixture.Tell(NodeTick.Instance);
        _fixture.Files.Count.ShouldBe(1, "its file is deleted");
    }

    [Fact]
    public void The_export_of_an_old_snapshot_is_cancelled_when_the_log_needs_its_reserve()
    {
        var slow = RequestExport();
        _fixture.Take(9);
        _fixture.Disk.CapacityBytes = _fixture.Disk.UsedBytes + 999;
        _fixture.Advance(TimeSpan.FromSeconds(2));
        slow.Export!.Aborted.IsCancellationRequested.ShouldBeFalse("the newest snapshot is always kept");
        _fixture.Disk.CapacityBytes = long.MaxValue;
        _fixture.Take(10);
        _fixture.Disk.CapacityBytes = _fixture.Disk.UsedBytes + 1000;
        _fixture.Advance(TimeSpan.FromSeconds(2));
        slow.Export.Aborted.IsCancellationRequested.ShouldBeFalse("the reserve is free");
        _fixture.Disk.CapacityBytes--;
        _fixture.Context.IsMaintenanceBusy.ShouldBeTrue("otherwise no tick would arrive");
        _fixture.Advance(TimeSpan.FromSeconds(2));
        slow.Export.Aborted.IsCancellationRequested.ShouldBeTrue();
    }

    [Fact]
    public void A_request_for_a_snapshot_times_out_on_an_empty_node()
    {
        var caller = RequestExport();
        _fixture.Context.IsMaintenanceBusy.ShouldBeTrue("otherwise no tick would arrive");
        _fixture.Advance(TimeSpan.FromSeconds(9));
        caller.Error.ShouldBeNull();
        _fixture.Advance(TimeSpan.FromSeconds(2));
        caller.Error.ShouldBe(QuorumError.TimedOut);
        caller.Message!.ShouldContain("n1 has not applied any entries yet");
        _fixture.Context.IsMaintenanceBusy.ShouldBeFalse();
    }

    [Fact]
    public void A_slow_snapshot_does_not_time_out_its_callers()
    {
        var first = RequestExport();
        _fixture.HoldDisk();
        _fixture.Take(9);
        var next = RequestExport();
        _fixture.Advance(TimeSpan.FromSeconds(30));
        _fixture.ReleaseDisk();
        first.Export.ShouldNotBeNull();
        _fixture.Advance(TimeSpan.FromSeconds(9));
        _fixture.Take(10);
        next.Export.ShouldNotBeNull();
    }

    [Fact]
    public void Waiting_callers_learn_that_the_disk_is_full()
    {
        var caller = RequestExport();
        _fixture.Disk.CapacityBytes = 0;
        _fixture.Take(9);
        caller.Error.ShouldBe(QuorumError.NoSpace);
        caller.Message!.ShouldContain("because 1000 bytes are reserved");
    }

    private Caller RequestExport()
    {
        var caller = new Caller();
        _fixture.Tell(new ExportSnapshot(caller.Request));
        return caller;
    }

    private Caller[] RequestExport(int count) => [.. Enumerable.Range(0, count).Select(_ => RequestExport())];

    private sealed class Caller
    {
        public Caller() => Request = new(export => Export = export, (error, message) => (Error, Message) = (error, message));

        public ExportRequest Request { get; }

        public SnapshotExport? Export { get; private set; }

        public QuorumError? Error { get; private set; }

        public string? Message { get; private set; }
    }
}
