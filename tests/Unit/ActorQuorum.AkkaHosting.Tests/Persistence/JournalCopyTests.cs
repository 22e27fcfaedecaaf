using ActorQuorum.AkkaHosting.Persistence.Access;
using ActorQuorum.JournalFormats;
using ActorQuorum.Journals.ScaleOut;
using Akka.Persistence;
using Akka.Persistence.Journal;
using Akka.Persistence.Query;

namespace ActorQuorum.AkkaHosting.Tests.Persistence;

[Collection(nameof(SharedNode))]
public sealed class JournalCopyTests(SharedNode shared)
{
    private static readonly string[] s_ids = ["a", "b", "gone", "only snapshots"];
    private static readonly PersistencePlugins s_quorum = PersistencePlugins.Quorum();
    private readonly QuorumPersistenceOptions _second = new() { Identifier = "second", KeyPrefix = $"{Guid.NewGuid()}", IsDefault = false };

    private JournalCopyOptions ToSecond => new() { From = s_quorum, To = PersistencePlugins.Quorum(_second) };

    [Fact]
    [Trait("Length", "medium")]
    public async Task A_SQL_journal_is_copied_into_the_quorum_and_back()
    {
        using SqlJournal oldSql = new("old"), newSql = new("new");
        var (old, back, config) = (oldSql.Ids, newSql.Ids, oldSql.Config.WithFallback(newSql.Config));
        await using (var plugins = new PluginSystem(shared.Store, settings: NoteSerializer.Settings, more: config) { Ids = old })
        {
            await FillAsync(plugins);
            var expected = await DescribeAsync(plugins, old);
            (await Should.ThrowAsync<ArgumentException>(JournalCopy.RunAsync(plugins.System, new() { From = old, To = s_quorum })))
                .Message.ShouldContain("Set PersistenceIds");

            var counts = await JournalCopy.RunAsync(plugins.System, new() { From = old, To = s_quorum, PersistenceIds = s_ids[2..] });
            (await JournalCopy.RunAsync(plugins.System, new() { From = s_quorum, To = back })).ShouldBe(counts);

            counts.ShouldBe(
                new() { PersistenceIds = 4, VerifiedIds = 4, CopiedEvents = 4, VerifiedEvents = 4, TaggedEvents = 2, CopiedSnapshots = 4 });
            expected[0].ShouldContain("blue red");
            (await DescribeAsync(plugins, s_quorum)).ShouldBe(expected);
            (await DescribeAsync(plugins, back)).ShouldBe(expected);
        }
    }

    [Theory]
    [InlineData(ProjectionsOnImport.Stop)]
    [InlineData(ProjectionsOnImport.Deliver)]
    public async Task A_copy_into_a_journal_that_a_projection_has_read_needs_a_choice(ProjectionsOnImport choice)
    {
        await using var plugins = new PluginSystem(shared.Store, settings: NoteSerializer.Settings, more: _second.ToConfig());
        await FillAsync(plugins);
        var target = PluginConnections.Of(plugins.System).GetRouter(_second.KeyPrefix!);
        var cluster = (await target.RequireAllAsync(default)).Clusters[0];
        await ProjectionRegistration.ChangeAsync(
            cluster, "p", stored => stored with { Subscription = new("t", 999, ProjectionSlot.At(1)) }, default);

        (await Should.ThrowAsync<QuorumException>(JournalCopy.RunAsync(plugins.System, ToSecond))).Message.ShouldContain("set Projections");
        var options = new JournalCopyOptions { From = s_quorum, To = ToSecond.To, Projections = choice };
        (await JournalCopy.RunAsync(plugins.System, options)).CopiedEvents.ShouldBe(4);

        var projection = await ProjectionRegistration.ReadAsync(cluster, "p", default);
        projection.StopReason.ShouldBe(choice == ProjectionsOnImport.Stop ? StopReason.AfterImport : StopReason.None);
        projection.Defects.ShouldBe(ReadModelDefects.LacksDeletedEvents);
        (await JournalCopy.RunAsync(plugins.System, ToSecond)).CopiedEvents.ShouldBe(0, "a copy that adds nothing needs no choice");
    }

    [Fact]
    public async Task A_copy_continues_after_a_stop_at_each_write()
    {
        var (node, stops) = (new InterceptedNode(shared.Node), 0);
        await using var plugins = new PluginSystem(node.Store, settings: NoteSerializer.Settings, more: _second.ToConfig());
        await FillAsync(plugins);
        await plugins.WriteAsync("b", 3, Enumerable.Range(0, 600).Select(i => new Note($"{i}")).Cast<object>());
        node.OnWrite = async send =>
        {
            await send();
            throw new QuorumException(QuorumError.OutcomeUnknown, "outcome unknown");
        };

        while (await Record.ExceptionAsync(() => JournalCopy.RunAsync(plugins.System, ToSecond)) is { } stop)
            (stop.ShouldBeOfType<QuorumException>().Error, ++stops < 20).ShouldBe((QuorumError.OutcomeUnknown, true));

        stops.ShouldBeGreaterThan(4);
        (await DescribeAsync(plugins, ToSecond.To)).ShouldBe(await DescribeAsync(plugins, s_quorum));
    }

    [Theory]
    [InlineData("other e2", "the payload of event 1")]
    [InlineData("e1 e2 e3", "only the target has event 3")]
    public async Task A_target_with_other_events_is_reported(string events, string difference)
    {
        await using var plugins = new PluginSystem(shared.Store, more: _second.ToConfig());
        await plugins.WriteAsync("a", 1, "e1", "e2");
        plugins.Ids = ToSecond.To;
        await plugins.WriteAsync("a", 1, events.Split().Cast<object>());

        (await Should.ThrowAsync<InvalidDataException>(JournalCopy.RunAsync(plugins.System, ToSecond))).Message.ShouldContain(difference);
    }

    [Fact]
    public async Task A_snapshot_that_only_the_target_has_and_a_read_journal_of_another_journal_are_reported()
    {
        await using var plugins = new PluginSystem(shared.Store, more: _second.ToConfig());
        await plugins.WriteAsync("a", 1, "e1");
        var mixed = new JournalCopyOptions
        {
            From = s_quorum with { ReadJournal = ToSecond.To.ReadJournal }, To = ToSecond.To, PersistenceIds = ["a"],
        };
        (await Should.ThrowAsync<ArgumentException>(JournalCopy.RunAsync(plugins.System, mixed))).Message.ShouldContain(".write-plugin");

        plugins.Ids = ToSecond.To;
        await plugins.SaveAsync("b", 0, "deleted in the source");
        (await Should.ThrowAsync<InvalidDataException>(JournalCopy.RunAsync(plugins.System, ToSecond))).Message.ShouldContain("snapshot 0");
    }

    private static async Task FillAsync(PluginSystem plugins)
    {
        await plugins.WriteAsync("a", 1, "deleted", new Tagged(new Note("a2"), ["red", "blue"]));
        await plugins.WriteAsync(new AtomicWrite(new Persistent(new Note("b1"), 1, "b", "adapter-v3")));
        await plugins.WriteAsync("gone", 1, "deleted", "deleted");
        await plugins.WriteAsync("a", 3, new Tagged("a3", ["red"]));
        await plugins.WriteAsync("b", 2, 42);
        foreach (var (id, number) in new[] { ("a", 1), ("a", 3), ("gone", 2), ("only snapshots", 0) })
            await plugins.SaveAsync(id, number, new Note($"{id}{number}"), new DateTime(2020, 1, 1 + number, 0, 0, 0, DateTimeKind.Utc));
        await plugins.DeleteAsync("a", 1);
        await plugins.DeleteAsync("gone", 2);
    }

    private static async Task<List<string>> DescribeAsync(PluginSystem plugins, PersistencePlugins ids)
    {
        plugins.Ids = ids;
        var all = plugins.System.ReadJournalFor<ICurrentAllEventsQuery>(ids.ReadJournal).CurrentAllEvents(Offset.NoOffset());
        List<string> lines = [.. (await plugins.ToListAsync(all)).Select(found =>
            $"{found.PersistenceId} {found.SequenceNr} {found.Event} {found.Timestamp} {string.Join(' ', found.Tags.Order())}")];
        foreach (var id in s_ids)
        {
            var replay = await plugins.ReplayAsync(id);
            lines.Add($"{id} {replay.Highest} {string.Concat(replay.Events.Select(next => next.Manifest))}");
            foreach (var snapshot in new[] { await plugins.LoadAsync(id), await plugins.LoadAsync(id, to: 1) })
                lines.Add($"{snapshot?.Snapshot} {snapshot?.Metadata.SequenceNr} {snapshot?.Metadata.Timestamp.Ticks}");
        }

        return lines;
    }
}
