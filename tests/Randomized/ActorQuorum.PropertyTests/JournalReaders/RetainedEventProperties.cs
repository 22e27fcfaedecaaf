using ActorQuorum.Commands;
using ActorQuorum.JournalFormats;
using ActorQuorum.Journals;
using ActorQuorum.Journals.Projections;
using ActorQuorum.Journals.ScaleOut;
using ActorQuorum.Journals.Slicing;
using ActorQuorum.Stores;
using ActorQuorum.Tests.Models;
using static ActorQuorum.PropertyTests.JournalReaders.VirtualTime;

namespace ActorQuorum.PropertyTests.JournalReaders;

/// <summary>
/// A cluster must retain each deleted event that a projection still needs, or count a loss, and must retain nothing else.
/// </summary>
internal sealed class RetainedEventProperties(Random random)
{
    private readonly ModelJournal _journal = new(random);
    private readonly Dictionary<string, long> _offsets = [];
    private readonly string?[] _tags = [null, "t", "u"];

    private JournalClusterClient Part => field ??= _journal.Connect().Topology!.Clusters[0];

    [PropertyTest("projection-retained-events", seeds: 4)]
    public static void Exactly_the_deleted_events_that_a_projection_needs_are_retained(ulong seed) =>
        Simulate(seed, program => new RetainedEventProperties(program.Random).RunAsync(fills: seed % 6 == 1));

    private static bool IsAhead(ProjectionRegistration stored, string id, long offset) =>
        offset > stored.Subscription.Positions[SliceRange.GetSlice(id) <= stored.Subscription.Positions[0].LastSlice ? 0 : 1].Offset;

    private async Task RunAsync(bool fills)
    {
        if (random.OneIn(2)) await Part.Store.PutAsync(new SlotKeys(Part.Keys, KeyName.Of("damaged")).Slot.Memory, "?");
        for (var step = 0; step < 120; step++)
        {
            await _journal.WriteAsync();
            await foreach (var page in new JournalQueries(Part.Store, Part.Keys, isLive: false).ByTagAsync(null, 0))
                foreach (var found in page)
                    _offsets[found.Event.Manifest] = found.Offset;
            await random.Pick<Func<string?, Task>>(MoveAsync, MoveAsync, DeleteAsync, DeleteAsync, DeleteAsync, EraseAsync)(
                random.Pick(_tags));
        }

        foreach (var tag in _tags)
        {
            await new ProjectionAdmin(_journal.Connect()).RemoveAsync($"view{tag}", default);
            (await ReadAsync(tag)).Kept.ShouldBeEmpty();
        }

        if (fills) await FillAsync();
    }

    private async Task<(ProjectionRegistration Stored, List<FoundEvent> Kept)> ReadAsync(string? tag)
    {
        var stored = await ProjectionRegistration.ReadAsync(Part, $"view{tag}", default);
        var (copies, _) = await Part.Store.RangeAsync(
            stored.Keys.Journal.GetRange(SlotKeys.RetainedLetter, stored.Keys.Name.Span).ToRequest(0), default);
        var (notices, _) = await Part.Store.RangeAsync(
            PersistenceKeys.WithPrefix(Part.Keys.Key(SlotKeys.NoticeLetter, stored.Keys.Name.Span)).ToRequest(0), default);
        stored.Counters.KeptBytes.ShouldBe(copies.Kvs.Concat(notices.Kvs).Sum(copy => 256L + copy.Value.Length));
        var kept = await new RetainedEvents(Part, stored.Name).ReadAsync(new(Part.Store), SliceRange.All, 0, long.MaxValue, default);
        kept.RemoveAll(found => found.IsErasureNotice).ShouldBe(notices.Kvs.Count);
        return (stored, kept);
    }

    private async Task MoveAsync(string? tag)
    {
        var (stale, before) = await ReadAsync(tag);
        long[] offsets = [0, .. _offsets.Values.TakeLast(40)];
        var border = Math.Min(SliceRange.GetSlice(random.Pick(_journal.Ids)), SliceRange.Count - 2);
        var limit = random.Pick(0, stale.Counters.KeptBytes + random.Next(1000), 1 << 20, 1 << 30);
        var slot = new ProjectionSlot(tag, limit, [new(border, random.Pick(offsets)), new(SliceRange.Count - 1, random.Pick(offsets))]);
        (await stale.TryReplaceAsync(stale with { Subscription = slot, ResumeRequestId = stale.ResumeRequestId + 1 }, default))
            .ShouldBeTrue();
        (await stale.TryReplaceAsync(stale with { ResumeRequestId = -1 }, default)).ShouldBeFalse();
        await RetainedEvents.ReleaseAsync(stale, default);
        var (stored, kept) = await ReadAsync(tag);
        kept.Count.ShouldBe(before.Count, "an overtaken position frees nothing");
        if (random.OneIn(2)) return;

        await Task.WhenAll(RetainedEvents.ReleaseAsync(stored, default), RetainedEvents.ReleaseAsync(stored, default));
        var records = before.GroupBy(found => found.Event.Timestamp);
        var needed = records.Where(record => record.Any(found => IsAhead(stored, found.PersistenceId, found.Offset)));
        (await ReadAsync(tag)).Kept.Select(found => found.Offset).ShouldBe(needed.SelectMany(all => all).Select(found => found.Offset));
    }

    private async Task DeleteAsync(string? tag)
    {
        var (before, former) = await ReadAsync(tag);
        var events = _journal.Events.ToList();
        await _journal.DeleteToAsync(random.Pick(events));
        var (after, kept) = await ReadAsync(tag);
        after.Counters.KeptBytes.ShouldBeLessThanOrEqualTo(Math.Max(before.Counters.KeptBytes, before.Subscription.MaxKeptBytes));
        former.Select(found => found.Offset).ShouldBeSubsetOf(kept.Select(found => found.Offset));
        kept.ShouldAllBe(found => found.Offset == _offsets[found.Event.Manifest]);
        foreach (var added in kept.ExceptBy(former.Select(found => found.Offset), found => found.Offset).GroupBy(e => e.Event.Timestamp))
            added.ShouldContain(found => IsAhead(before, found.PersistenceId, found.Offset));
        if (before.Subscription.MaxKeptBytes == 0) after.Counters.ShouldBe(before.Counters);
        else if (after.Counters.Losses > before.Counters.Losses)
            (after.Subscription.MaxKeptBytes - after.Counters.KeptBytes).ShouldBeLessThan(400);
        else
        {
            events.Except(_journal.Events).Where(next => next.Matches(tag) && IsAhead(before, next.Id, _offsets[next.Name]))
                .Select(next => next.Name).ShouldBeSubsetOf(kept.Select(found => found.Event.Manifest));
        }
    }

    private async Task EraseAsync(string? tag)
    {
        var (before, former) = await ReadAsync(tag);
        var id = random.Pick(_journal.Events).Id;
        if (former.Count > 0 && random.OneIn(2)) id = random.Pick(former).PersistenceId;
        var isNeeded = former.Exists(found => found.PersistenceId == id && IsAhead(before, id, found.Offset));
        (await RetainedEvents.ListWaitingAsync(_journal.Connect(), id, default)).Contains(before.Name).ShouldBe(isNeeded);
        var slices = SliceRange.ForWorker(random.Next(2), 2);
        (await new RetainedEvents(Part, before.Name).ReadAsync(new(Part.Store), slices, 0, long.MaxValue, default))
            .Count(found => !found.IsErasureNotice)
                .ShouldBe(former.Count(found => slices.Contains(SliceRange.GetSlice(found.PersistenceId))));

        await RetainedEvents.EraseAsync(Part, KeyName.Of(id), revision: 1, default);
        var (_, spared) = await ReadAsync(tag);
        spared.Count.ShouldBe(former.Count, "the late erasure of an earlier incarnation deletes nothing");
        await _journal.EraseAsync(id);
        var (after, kept) = await ReadAsync(tag);
        kept.Select(found => found.Offset).ShouldBe(former.Where(found => found.PersistenceId != id).Select(found => found.Offset));
        (after.Counters.Erasures > before.Counters.Erasures).ShouldBe(before.Subscription.MaxKeptBytes > 0);
    }

    /// <summary>A journal takes 1,024 projections, and each of them can still change.</summary>
    private async Task FillAsync()
    {
        var cluster = Tests.Journals.DiskJournalCluster.CreateClusters().Start().Router.Topology!.Clusters[0];
        for (var step = 0; step < 1050; step++)
        {
            var number = step <= 1024 ? step : random.Next(2048);
            var change = ProjectionRegistration.ChangeAsync(
                cluster, $"p{number}", stored => stored with { ResumeRequestId = step + 1 }, default);
            (await WaitForErrorAsync(change)).ShouldBe(number < 1024 ? null : QuorumError.Refused);
        }
    }
}
