using ActorQuorum.Formats.Generator.Application;
using ActorQuorum.Formats.Generator.Builds;
using ActorQuorum.Formats.Generator.Repairs;
using ActorQuorum.Formats.Tests.Harness;
using ActorQuorum.Journals.Projections;
using ActorQuorum.Journals.ScaleOut;
using ActorQuorum.Journals.Slicing;
using ActorQuorum.Stores;
using Akka.Actor;
using Akka.Persistence;
using Akka.Persistence.Query;
using Akka.Streams;
using Akka.Streams.Dsl;
using static ActorQuorum.Formats.Generator.Repairs.RepairScenario;

namespace ActorQuorum.Formats.Tests;

/// <summary>Stored erasure notices, repairs and SQL offsets keep their meaning. <see cref="RepairScenario"/> has their history.</summary>
public sealed class RepairExampleTests : IAsyncLifetime, IDisposable
{
    private readonly Example _example = new("0.14.0-repair/repair");
    private readonly ExampleNodes _nodes;

    public RepairExampleTests() => _nodes = new(_example);

    public static TheoryData<string> KeyPrefixes => [InSnapshot, InLog];

    private QuorumStore Store => _nodes.GetNode("n1").Store;

    public async Task InitializeAsync()
    {
        _example.HideThatItIsACopy();
        await _nodes.StartAsync("n1");
        await Eventually.ShouldBeAsync(_nodes["n1"].IsReadyAsync, "the node serves reads");
    }

    public async Task DisposeAsync() => await _nodes.DisposeAsync();

    public void Dispose() => _example.Dispose();

    [Theory]
    [MemberData(nameof(KeyPrefixes))]
    public async Task A_projection_resumes_from_its_stored_rows_and_receives_its_notices(string journal)
    {
        await using var application = await StartAsync(journal, CurrentDatabase);

        (await application.ReadCallsAsync(Kept)).ShouldBe("one, two, three, four again, five");
        (await application.ReadCallsAsync(Erased)).ShouldBe("one, erased");
        (await application.ReadCallsAsync(Repaired)).ShouldBe("one, two, erased");
    }

    [Theory]
    [MemberData(nameof(KeyPrefixes))]
    public async Task A_database_that_is_behind_the_copied_offsets_catches_up(string journal)
    {
        await using var application = await StartAsync(journal, EarlierDatabase);

        (await application.ReadCallsAsync(Kept)).ShouldBe("one, two, three again, four again, five");
    }

    [Theory]
    [MemberData(nameof(KeyPrefixes))]
    public async Task A_database_from_before_a_dropped_event_is_rejected(string journal)
    {
        await using var application = await StartAsync(journal, TooOldDatabase);

        await Eventually.ShouldBeAsync(
            async () => (await ReadRegistrationAsync(journal)).Problem.Contains("cannot catch up", StringComparison.Ordinal),
            "the projection reports that it cannot catch up");
    }

    [Theory]
    [MemberData(nameof(KeyPrefixes))]
    public async Task A_registration_keeps_its_query_and_version(string journal)
    {
        var stored = await ReadRegistrationAsync(journal);

        (stored.HasQuery, stored.Subscription.Tag, stored.Version).ShouldBe((true, SqlApplication.Tag, SqlApplication.Version));
        (stored.Defects, stored.Counters.Erasures, stored.Counters.Losses).ShouldBe((ReadModelDefects.None, 2, 0));
    }

    [Theory]
    [MemberData(nameof(KeyPrefixes))]
    public async Task An_ID_stays_blocked_until_its_repair_is_imported(string journal)
    {
        var export = Path.Combine(_example.Root, journal, Export);
        await using var application = await StartAsync(journal, CurrentDatabase);
        var plugin = Persistence.Instance.Apply(application.System).JournalFor("");
        var probe = Inbox.Create(application.System);
        probe.Send(plugin, new ReplayMessages(1, long.MaxValue, long.MaxValue, Repaired, probe.Receiver));
        (await probe.ReceiveAsync(Wait.Limit)).ShouldBeOfType<ReplayMessagesFailure>()
            .Cause.Message.ShouldContain("erased for a repair");

        await Aq.ShouldSucceedAsync(
            "journal", "import", export, "--key-prefix", journal, "--endpoints", _nodes.GetAddress("n1"), "--timeout", "60s");

        (await application.AskAsync(Repaired, new Ledger.Describe()))
            .ShouldBe((string[])["event 1: \"one\"", "event 2: \"two\"", "highest sequence number 2"]);
        (await application.ReadCallsAsync(Repaired)).ShouldBe("one, two, erased, one, two");
    }

    [Theory]
    [MemberData(nameof(KeyPrefixes))]
    public async Task A_resumed_query_fails_at_the_repair_only_if_it_reads_the_repaired_events(string journal)
    {
        await using var application = new SqlApplication(Store, journal, databaseFile: null);
        await application.StartAsync();
        var last = (await QueryAsync(SqlApplication.Tag, Offset.NoOffset()))[^1].Offset;

        var error = await Should.ThrowAsync<UnknownOffsetException>(() => QueryAsync(SqlApplication.Tag, last));

        error.Message.ShouldContain("erased for a repair");
        (await QueryAsync(SqlApplication.Tag, Offset.Sequence(error.ResumeOffset))).ShouldBeEmpty();
        (await QueryAsync("withdrawals", last)).ShouldBeEmpty();

        async Task<IReadOnlyList<EventEnvelope>> QueryAsync(string tag, Offset offset) => await application.Queries
            .CurrentEventsByTag(tag, offset).RunWith(Sink.Seq<EventEnvelope>(), application.System.Materializer()).InTime();
    }

    private async Task<SqlApplication> StartAsync(string journal, string database)
    {
        var application = new SqlApplication(Store, journal, Path.Combine(_example.Root, journal, database));
        await application.StartAsync();
        return application;
    }

    private async Task<ProjectionRegistration> ReadRegistrationAsync(string journal)
    {
        var connections = new ClusterConnections(new Dictionary<string, QuorumStore> { ["first"] = Store });
        return (await new ProjectionAdmin(new(connections, new(journal))).ReadAsync(SqlApplication.Projection, default)).Single();
    }
}
