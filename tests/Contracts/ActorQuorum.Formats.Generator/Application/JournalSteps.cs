using ActorQuorum.AkkaHosting;
using ActorQuorum.Stores;
using Akka;
using Akka.Actor;
using Akka.Hosting;
using Akka.Persistence.Query;
using Akka.Streams;
using Akka.Streams.Dsl;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using static ActorQuorum.Formats.Generator.Application.Ledger;

namespace ActorQuorum.Formats.Generator.Application;

/// <summary>
/// Writes and reads the journal of a recording, with a new actor system for each step. The recordings contain the lines that
/// every step except <see cref="Write"/> returned, so those steps must not change.
/// </summary>
internal sealed class JournalSteps(ActorSystem system, CancellationToken timeout)
{
    /// <summary>Stores and deletes events and snapshots.</summary>
    public const string Write = "write-journal";

    /// <summary>Recovers every persistence ID, and runs every kind of query.</summary>
    public const string Read = "journal";

    /// <summary>Stores one more event for every persistence ID, and resumes a query from the last offset before those events.</summary>
    public const string Continue = "continue-journal";

    /// <summary>Runs the projection until it has caught up, and returns its read model.</summary>
    public const string Project = "projection";

    /// <summary>Runs the <see cref="SqlProjection"/> until it has caught up, and returns its read model.</summary>
    public const string ProjectToSql = "sql-projection";

    private const string Deposits = "deposits";
    private const string Batches = "größe";

    private const string Settings = """
        akka { loglevel = warning, persistence.snapshot-store.actorquorum.chunk-size = 1KiB }
        """;

    /// <summary>The key of the last ID contains a hash, because the ID has more than 64 bytes.</summary>
    private static readonly string[] s_ids = ["alice", "bøb/大", "all-deleted", $"long-{new string('x', 70)}"];

    private QuorumReadJournal Queries => system.ReadJournalFor<QuorumReadJournal>(QuorumReadJournal.Identifier);

    /// <summary>Runs one step. The database of the SQL projection is in <paramref name="folder"/>.</summary>
    public static async Task<List<string>> RunAsync(QuorumStore store, string step, string folder)
    {
        var sql = new SqlProjection(folder);
        using var timeout = new CancellationTokenSource(TimeSpan.FromMinutes(1));
        var builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Services.AddAkka("recording", akka =>
        {
            akka.WithQuorum(store).WithQuorumPersistence().AddHocon(Settings, HoconAddMode.Prepend);
            if (step == Project) SequenceProjection.AddTo(akka, Deposits);
            if (step == ProjectToSql) sql.AddTo(akka, Deposits);
        });
        using var host = builder.Build();
        await host.StartAsync(timeout.Token);
        try
        {
            var steps = new JournalSteps(host.Services.GetRequiredService<ActorSystem>(), timeout.Token);
            return step switch
            {
                Write => await steps.WriteAsync(),
                Read => await steps.ReadAsync(),
                Continue => await steps.ContinueAsync(),
                Project => await SequenceProjection.CatchUpAsync(
                    store, await steps.ToListAsync(steps.Queries.CurrentEventsByTag(Deposits, Offset.NoOffset())), timeout.Token),
                ProjectToSql => await sql.CatchUpAsync(steps.Queries, s_ids, timeout.Token),
                _ => throw new ArgumentException($"There is no step \"{step}\".", nameof(step)),
            };
        }
        finally
        {
            await host.StopAsync(CancellationToken.None);
        }
    }

    private static string Format(EventEnvelope envelope) =>
        $"offset {((Sequence)envelope.Offset).Value}: {envelope.PersistenceId} {envelope.SequenceNr} at {envelope.Timestamp}, "
        + $"tags [{string.Join(", ", envelope.Tags.Order(StringComparer.Ordinal))}]: {Abbreviate(envelope.Event)}";

    private async Task<List<string>> WriteAsync()
    {
        var ledgers = Array.ConvertAll(s_ids, Start);
        var (alice, bob, allDeleted, longId) = (ledgers[0], ledgers[1], ledgers[2], ledgers[3]);
        var first = await AskAsync(alice, new Append([Deposits], "single"));
        await AskAsync(alice, new Save("a snapshot that is deleted"));
        await AskAsync(alice, new Append([Deposits, Batches], "first of three", "second of three", "third of three"));
        await AskAsync(alice, new Save($"the state after {first + 3} events"));
        await AskAsync(alice, new DeleteSnapshotAt(first));
        await AskAsync(alice, new Append([Deposits], "after the snapshot"));

        // This delete ends inside an atomic write.
        await AskAsync(alice, new DeleteEventsTo(first + 1));

        // Different IDs write concurrently, so that they can share a command.
        await Task.WhenAll(
            AskAsync(bob, new Append([], $"{first}{new string('e', 3000)}", "")),
            AskAsync(longId, new Append([Batches, Deposits], "weiß 🙂")));
        await AskAsync(bob, new Save($"{first} in several chunks {new string('s', 2500)}"));
        await AskAsync(bob, new Append([Deposits], "after the large snapshot"));
        await AskAsync(allDeleted, new DeleteEventsTo(await AskAsync(allDeleted, new Append([Deposits], "deleted", "deleted too"))));
        return [];
    }

    private async Task<List<string>> ReadAsync()
    {
        var ids = await ToListAsync(Queries.CurrentPersistenceIds());
        List<string> lines = [.. ids.Order(StringComparer.Ordinal).Select(id => $"ID {id}")];
        foreach (var id in s_ids)
        {
            lines.AddRange((await Start(id).Ask<string[]>(new Describe(), timeout)).Select(line => $"recovery of {id}: {line}"));
            await AddAsync("by ID", Queries.CurrentEventsByPersistenceId(id, 0, long.MaxValue));
        }

        var all = await AddAsync("all", Queries.CurrentAllEvents(Offset.NoOffset()));
        await AddAsync($"tag {Deposits}", Queries.CurrentEventsByTag(Deposits, Offset.NoOffset()));
        await AddAsync($"tag {Batches}", Queries.CurrentEventsByTag(Batches, Offset.NoOffset()));
        await AddAsync("all, resumed", Queries.CurrentAllEvents(all[all.Count / 2].Offset));
        return lines;

        async Task<List<EventEnvelope>> AddAsync(string name, Source<EventEnvelope, NotUsed> query)
        {
            var events = await ToListAsync(query);
            lines.AddRange(events.Select(envelope => $"{name}: {Format(envelope)}"));
            return events;
        }
    }

    private async Task<List<string>> ContinueAsync()
    {
        var before = await ToListAsync(Queries.CurrentEventsByTag(Deposits, Offset.NoOffset()));
        foreach (var id in s_ids) await AskAsync(Start(id), new Append([Deposits], "new"));
        var added = await ToListAsync(Queries.CurrentEventsByTag(Deposits, before[^1].Offset));
        return added.ConvertAll(envelope => $"{envelope.PersistenceId} {envelope.SequenceNr}: {Abbreviate(envelope.Event)}");
    }

    private IActorRef Start(string id) => system.ActorOf(Props.Create(() => new Ledger(id)));

    private Task<long> AskAsync(IActorRef ledger, object command) => ledger.Ask<long>(command, timeout);

    private async Task<List<T>> ToListAsync<T>(Source<T, NotUsed> query) =>
        [.. await query.RunWith(Sink.Seq<T>(), system.Materializer()).WaitAsync(timeout)];
}
