using ActorQuorum.Commands;
using ActorQuorum.Journals;
using ActorQuorum.Journals.Querying;
using ActorQuorum.Journals.Writing;
using ActorQuorum.Searches.Lives;
using ActorQuorum.StateMachine.Appends;
using ActorQuorum.Tests.Searches;
using static ActorQuorum.Searches.Readers.VirtualTime;

namespace ActorQuorum.Searches.Readers;

/// <summary>A query keeps the bounds of its pages and its range. It refuses a position or an id that it cannot answer for.</summary>
internal sealed class QueryBoundSearch(Random random)
{
    private readonly JournalSite _site = new(random) { Keys = [new("j")] };
    private readonly string _id = $"{random.Next()}";

    private SlicedQueries Queries => new(_site.Connect().Journal, IsLive: false);

    [SearchKind("querybounds", seeds: 1)]
    public static void Run(ulong seed)
    {
        if (seed % 8 == 1)
            JournalSite.Run(seed, rounds: 1, random => new QueryBoundSearch(random).PageAsync(33, sizeBytes: 512 << 10, wanted: 99));
        JournalSite.Run(seed, rounds: 60, random => new QueryBoundSearch(random).RunAsync());
    }

    private Task RunAsync() => random.OneIn(15)
        ? PageAsync(random.Next(70, 120), sizeBytes: 1, random.Next(1, 70))
        : random.Pick<Func<Task>>(DamageAsync, EraseAsync, ResumeAsync, ResumeAsync, BrowseAsync)();

    private async Task WriteAsync(int count, int sizeBytes = 4)
    {
        var writer = _site.Connect().Writer;
        for (var head = 0; head < count; head++)
        {
            var write = new RecordWrite(_id, head, default);
            write.Add([ListActor.ToEvent(head + 1, 0, "w") with { Payload = new(0, "", new byte[sizeBytes]) }], sizeBytes);
            await writer.WriteAsync(write);
        }
    }

    /// <summary>Records are read 32 at a time, until a page has the wanted number or 16 MiB.</summary>
    private async Task PageAsync(int count, int sizeBytes, int wanted)
    {
        await WriteAsync(count, sizeBytes);
        var full = Math.Min(wanted, (16 << 20) / sizeBytes);
        await foreach (var page in (Queries with { PageEvents = wanted }).ByTagAsync(null, JournalPosition.Start))
        {
            page.Count().ShouldBeInRange(Math.Clamp(count, 1, full), full + 31);
            count -= page.Count();
        }

        count.ShouldBe(0);
    }

    /// <summary>Damage outside the range must not fail a recovery that ends before it.</summary>
    private async Task DamageAsync()
    {
        var count = random.Pick(4, 4, 34);
        await WriteAsync(count);
        var damaged = count - random.Next(3);
        await _site.DamageAsync(new() { Key = _site.Keys[0].Record(KeyName.Of(_id), damaged) });
        var reader = new EventReader(new(_site.Open("first")), _site.Keys[0]);
        for (var to = count - 3; to <= count; to++)
        {
            var from = random.Pick(1, to + 1);
            var events = await reader.ReadAsync(KeyName.Of(_id), from, to, default).ListAsync();
            events.Select(next => (int)next.SequenceNr).ShouldBe(Enumerable.Range(from, to + 1 - from));
            (await reader.FindOffsetAsync(KeyName.Of(_id), to + 1) is null).ShouldBe(to == count || to + 1 == damaged);
        }

        await _site.GrowAsync();
        var late = await Queries.FromTimeAsync(null, ticks: count + 1).ListAsync();
        late.Select(found => (int)found.Event.SequenceNr).ShouldBe([damaged]);
    }

    private async Task EraseAsync()
    {
        var head = random.Next(4);
        await WriteAsync(head);
        var moved = new JournalQueries(_site.Open("first"), _site.Keys[0], isLive: false) { KnownHighest = random.Next(5) };
        await RequireAsync(moved.ByPersistenceIdAsync(_id, 0, 9), isRefused: head > 0 && head < moved.KnownHighest);
        if (random.OneIn(2)) await _site.GrowAsync();
        await _site.Connect().SettleAsync();
        await JournalSite.SucceedsAsync(_site.Connect(_site.Interrupt()).EraseAsync(_id, default));
        var recovers = await JournalSite.SucceedsAsync(_site.RecoverAsync(_id));
        await RequireAsync(Queries.ByPersistenceIdAsync(_id, 0, 9), isRefused: !recovers);
    }

    private static async Task<UnknownOffsetException?> RequireAsync(IAsyncEnumerable<IEnumerable<FoundEvent>> query, bool isRefused)
    {
        var error = await Record.ExceptionAsync(query.ListAsync);
        (error?.GetType()).ShouldBe(isRefused ? typeof(UnknownOffsetException) : null, error?.Message);
        return error as UnknownOffsetException;
    }

    /// <summary>An error offers a position only for an offset that a restore of this journal can have lost.</summary>
    private async Task ResumeAsync()
    {
        await WriteAsync(count: 2);
        var end = (await _site.Connect().QueryAsync())[^1].Offset;
        var isMapped = random.OneIn(2);
        if (isMapped) await _site.GrowAsync();
        var offset = random.Pick(1, end + 1, Epoch.ToOffset(Epoch.GetNumber(end) + 1, 1, 0));
        var half = Queries with { Slices = new(0, 1022) };
        var loss = (await RequireAsync(half.ByTagAsync(null, JournalPosition.After(offset)), isRefused: true))!;
        var resumed = JournalPosition.Parse(loss.ResumeText ?? "")?.GetOffset(0);
        resumed.ShouldBe(offset == end + 1 ? end : offset == 1 && isMapped ? 0 : null);
        loss.Message.ShouldContain(resumed is null ? "without an offset" : $"continue from {loss.ResumeText}");
        loss = (await RequireAsync(Queries.ByTagAsync(null, JournalPosition.After(offset)), isRefused: true))!;
        loss.Message.ShouldContain(resumed is null ? "without an offset" : "continue from");

        var newer = random.Pick(JournalPosition.Start.With(2, 0), JournalPosition.Start with { PassedMoves = 2 });
        await RequireAsync(Queries.ByTagAsync(null, newer), isRefused: true);
        _site.Stopped.Add(_site.Clusters.Keys.Last());
        (await WaitForErrorAsync(Queries.ByTagAsync(null, newer).ListAsync())).ShouldBe(QuorumError.NoLeader);
    }

    /// <summary>The tool's map is older than the last move.</summary>
    private async Task BrowseAsync()
    {
        var browser = new SlicedBrowser(_site.Connect().Journal);
        for (var count = 1; count <= 3; count++)
        {
            if (count > 1) await _site.GrowAsync();
            var actor = await _site.Connect().StartAsync(_id);
            await actor.PersistAsync(new int[20]);
            await actor.SaveAsync(actor.State);
            (await browser.SummarizeAsync(_id)).ShouldBe(new(_id, Highest: 20 * count, Writes: count, Snapshots: count));
        }

        var manifestBytes = _site.List("s").Sum(entry => entry.Key.Length + entry.Value.Length);
        (await browser.MeasureAsync('s', KeyName.Of(_id))).ShouldBe((3, manifestBytes + (sizeof(int) * (20 + 40 + 60))));
    }
}
