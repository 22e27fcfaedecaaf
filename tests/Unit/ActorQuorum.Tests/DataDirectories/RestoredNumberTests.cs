using ActorQuorum.Configuration;
using ActorQuorum.Core.Raft.Log;
using ActorQuorum.DataDirectories.Live;
using ActorQuorum.DataDirectories.Offline;
using ActorQuorum.JournalFormats;
using ActorQuorum.Platform;
using ActorQuorum.StateMachine;
using ActorQuorum.StateMachine.Operations;
using ActorQuorum.TestKit.Disk;

namespace ActorQuorum.Tests.DataDirectories;

/// <summary>A restored cluster continues above every revision and term that an earlier cluster can have reached.</summary>
public sealed class RestoredNumberTests
{
    private const long WritesPerSecond = 90_000;
    private const long ElectionsPerSecond = 100;
    private const string Backup = "backup/a.snap";
    private static readonly DateTimeOffset s_saved = new(2026, 3, 1, 0, 0, 0, TimeSpan.Zero);
    private static readonly NodeOptions s_options = new()
    {
        Name = "n1", ClusterName = "c", DataDirectory = "data", Members = [new("n1", "h1:1", "h1:2")],
    };

    private readonly Numbers _original = new(SnapshotFixture.Store(5), Term: 3);

    [Theory]
    [InlineData(1970)]
    [InlineData(2026)]
    [InlineData(2027)]
    [InlineData(2099)]
    [InlineData(9999)]
    public void Numbers_rise_and_fit_a_double_whatever_the_clock_shows(int year)
    {
        var now = new DateTimeOffset(year, 1, 1, 0, 0, 0, TimeSpan.Zero);
        var numbers = _original;
        for (var i = 0; i < 5; i++)
        {
            var restored = Restore(numbers, s_saved, now);
            ShouldBeAhead(restored, numbers, seconds: 7 * 24 * 3600);
            numbers = restored;
        }

        numbers.Store.Revision.ShouldBeLessThan(year == 2099 ? 1L << 53 : 100_000_000_000_000);
    }

    [Fact]
    public void A_revision_has_at_most_14_digits_for_decades() =>
        Restore(_original, s_saved, s_saved.AddYears(30)).Store.Revision.ShouldBeLessThan(100_000_000_000_000);

    [Fact]
    public void Projections_notice_a_jump_ten_minutes_after_the_previous_one()
    {
        var first = new FreshNumbers(s_saved).SkipWhileRunning(1).ApplyTo(1);

        var second = new FreshNumbers(s_saved.AddMinutes(10)).SkipWhileRunning(first).ApplyTo(first);

        (second - first).ShouldBeGreaterThan(IssuedOffsets.MinSkippedRevisions);
    }

    [Fact]
    public void A_revision_of_16_digits_keeps_rising_with_the_clock()
    {
        _original.Store.RaiseLevel(40, 2);
        _original.Store.Apply(41, SkipRevisionsCommand.Encode(new(s_saved.ToUnixTimeMilliseconds() * 1000, Fallback: 2)));

        var restored = Restore(_original, s_saved, s_saved.AddSeconds(10));

        restored.Store.Revision.ShouldBe(s_saved.AddSeconds(10).ToUnixTimeMilliseconds() * 1000);
    }

    [Fact]
    public void A_skip_that_is_only_in_the_log_counts_for_the_next_jump()
    {
        Entry[] log = [new(1, 1, EntryKind.Noop, default), new(2, 1, EntryKind.Command, SkipRevisionsCommand.Encode(new(1L << 51, 2)))];

        FreshNumbers.FindReachedRevision(7, log).ShouldBe(1L << 51);
    }

    [Fact]
    public void A_second_restore_of_a_backup_continues_above_the_first() =>
        ShouldBeAhead(Restore(_original, s_saved, s_saved.AddSeconds(20)), Restore(_original, s_saved, s_saved.AddSeconds(10)), 10);

    [Fact]
    public void An_old_backup_continues_above_a_restore_of_a_restored_cluster()
    {
        var first = Restore(_original, s_saved, s_saved.AddSeconds(10));
        var second = Restore(first, s_saved.AddSeconds(15), s_saved.AddSeconds(20));

        ShouldBeAhead(second, first, seconds: 10);
        ShouldBeAhead(Restore(_original, s_saved, s_saved.AddSeconds(30)), second, seconds: 10);
    }

    [Fact]
    public void A_second_restore_continues_above_the_first_if_the_numbers_are_ahead_of_the_clock()
    {
        var ahead = Restore(_original, s_saved, s_saved.AddYears(30));

        ShouldBeAhead(Restore(ahead, s_saved, s_saved.AddSeconds(20)), Restore(ahead, s_saved, s_saved.AddSeconds(10)), seconds: 10);
    }

    [Theory]
    [InlineData(1970, "implausible")]
    [InlineData(2026, "before the backup")]
    [InlineData(2027, null)]
    [InlineData(9999, "implausible")]
    public void A_wrong_clock_is_reported(int year, string? expected)
    {
        var warning = new FreshNumbers(new(year, 1, 1, 0, 0, 0, TimeSpan.Zero), s_saved).ClockWarning;

        if (expected is null) warning.ShouldBeNull();
        else warning.ShouldNotBeNull().ShouldContain(expected);
    }

    private static void ShouldBeAhead(Numbers later, Numbers earlier, long seconds)
    {
        later.Store.Revision.ShouldBeGreaterThan(earlier.Store.Revision + (seconds * WritesPerSecond));
        later.Term.ShouldBeGreaterThan(earlier.Term + (seconds * ElectionsPerSecond));
    }

    /// <summary>Saves and restores a backup, and applies the log of the new node.</summary>
    private static Numbers Restore(Numbers source, DateTimeOffset savedAt, DateTimeOffset now)
    {
        var disk = new SimulatedDisk(1);
        SnapshotFixture.Write(disk, Backup, SnapshotFixture.Head(41, source.Term) with { Created = savedAt }, source.Store);
        new SnapshotRestore(disk, s_options, () => 1).RestoreAlone(disk.OpenRead(Backup), Backup, () => 2, now);
        var store = new KeyValueStore();
        using var storage = LiveStorage.Open(disk, s_options, ClusterIdentity.Create(s_options), () => 3, store);
        storage.Log.Dispose();
        foreach (var entry in storage.Durable.Entries)
        {
            if (entry.Kind == EntryKind.FeatureLevel) store.RaiseLevel(entry.Index, FeatureLevel.Decode(entry.Payload.Span));
            if (entry.Kind == EntryKind.Command) store.Apply(entry.Index, entry.Payload).IsSuccess.ShouldBeTrue();
        }

        return new(store, storage.Durable.State.Term);
    }

    private sealed record Numbers(KeyValueStore Store, long Term);
}
