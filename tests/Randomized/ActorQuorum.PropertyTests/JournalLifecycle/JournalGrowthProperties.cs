using ActorQuorum.Commands;
using ActorQuorum.JournalFormats;
using ActorQuorum.Journals.ScaleOut;
using ActorQuorum.Journals.Slicing;
using ActorQuorum.Proofs.JournalOperators;
using ActorQuorum.Scheduling;
using ActorQuorum.Stores;
using ActorQuorum.Tests.Journals.Fakes;
using ActorQuorum.Tests.Models;

namespace ActorQuorum.PropertyTests.JournalLifecycle;

/// <summary>
/// An operator adds clusters to a journal, with mistakes and repeated interruptions. A mistake must change nothing, the status must be
/// true, and an interrupted move must be resumable. Finally the backups become a separate journal.
/// </summary>
internal sealed class JournalGrowthProperties(Random random)
{
    private readonly FakeJournal _site = new(random) { Keys = [new("events")] };
    private readonly List<string> _names = ["first"];
    private readonly string[] _ids = [.. Enumerable.Range(0, random.OneIn(8) ? 150 : 4).Select(i => $"{i}-{random.Next()}")];

    [PropertyTest("journal-growth", seeds: 2)]
    public static void Adding_clusters_loses_no_event_despite_mistakes_and_interruptions(ulong seed) =>
        FakeJournal.Run(seed, rounds: 15, random => new JournalGrowthProperties(random).RunAsync());

    private async Task RunAsync()
    {
        var process = _site.Connect();
        foreach (var (serial, id) in _ids.Index()) await (await process.StartAsync(id)).PersistAsync(serial);
        var stranger = new PluginProcess(_site.Keys, keys => Route("used", keys));
        await (await stranger.StartAsync("stranger")).PersistAsync(0);
        if (random.OneIn(2)) await new JournalGrowth(stranger.Journal).AddAsync("second", "second", clusterToDrain: null, default);
        for (var steps = random.Next(1, 4); steps > 0; steps--)
        {
            await MistakeAsync();
            await AddAsync();
            await MistakeAsync();
        }

        // A tool that knows no map can read all keys, wherever its page begins.
        var all = _site["first"].List(_site.Keys[0].All).ToList();
        foreach (var skipped in random.Few(10, () => random.Next(all.Count)))
            _site["first"].List(_site.Keys[0].All with { Start = all[skipped].Key.Memory }).Count().ShouldBe(all.Count - skipped);
        await SeparateAsync();
    }

    private JournalRouter Route(string first, PersistenceKeys keys) =>
        new(new(new Dictionary<string, QuorumStore> { ["first"] = _site.Open(first) }, cluster => _site.Open(cluster.Endpoints)), keys);

    private JournalGrowth Grow(Func<Task>? beforeRequest = null) => new(_site.Connect(beforeRequest).Journal) { FirstEndpoints = "first" };

    private static Task<List<JournalClusterStatus>> SurveyAsync(JournalRouter router) =>
        JournalStatusPoll.RunAsync(router, TimeSpan.FromSeconds(1), default);

    private async Task MistakeAsync()
    {
        var idle = (await SurveyAsync(_site.Connect().Journal)).Find(status => status.Slices == 0)?.Name ?? "unknown";
        var tooLong = new string('e', JournalMap.MaxEndpointsLength + 1);
        var (name, endpoints, relieves) = random.Pick<(string, string, string?)>(
            ("no name", "spare", null), ("first", "spare", null), ("new", tooLong, null), ("new", "spare", idle), ("new", "used", null),
            ("new", random.Pick(_names), null));
        var before = _site.Revisions;
        await Grow().AddAsync(name, endpoints, relieves, default).ShouldFailAsync();
        var accepting = random.OneIn(2) ? Grow().AcceptAsync("unknown", null, default) : Grow().AcceptAsync("first", tooLong, default);
        await accepting.ShouldFailAsync();
        _site.Revisions.ShouldBe(before);
    }

    private async Task AddAsync()
    {
        var name = $"c{_names.Count}";
        var relieves = random.OneIn(2) ? _names[^1] : null;
        var before = await SurveyAsync(_site.Connect().Journal);
        await _site.InterruptRepeatedlyAsync(within: 96, hook => Grow(hook).AddAsync(name, name, relieves, default));
        var router = _site.Connect().Journal;
        var during = await SurveyAsync(router);
        if (during.Count > before.Count && during[^1].PlannedSlices == 0) await WaitForSettlementAsync(router, name);
        var hook = _site.Overtake(() => Grow().AddAsync(name, name, relieves, default));
        await Grow(hook).AddAsync(name, name, relieves, default);
        _names.Add(name);

        var after = await SurveyAsync(_site.Connect().Journal);
        after.Select(status => (status.Name, status.PlannedSlices)).ShouldBe(_names.Select(next => (next, 0)));
        after.Sum(status => status.Slices).ShouldBe(SliceRange.Count);
        (after[0].Slices + after[0].FormerSlices).ShouldBe(SliceRange.Count);
        if (during.Count == after.Count) (during[^1].Slices + during[^1].PlannedSlices).ShouldBe(after[^1].Slices);
        var shares = after.Select(status => status.Slices).Where(count => count > 0).ToList();
        (shares.Max() - shares.Min()).ShouldBeLessThanOrEqualTo(1);
        shares.Count.ShouldBe(before.Count(status => status.Slices > 0) + (relieves is null ? 1 : 0));
        if (random.OneIn(3)) await SurveySilentAsync();
        await RequireSettledAsync();
        if (random.OneIn(3)) await AcceptStrangerAsync(name);
    }

    /// <summary>All clusters have the last map and all records, so a further settlement has nothing to do.</summary>
    private async Task RequireSettledAsync()
    {
        _names.Select(name => _site[name].Get(_site.Keys[0].Map)!.Value).Distinct().Count().ShouldBe(1);
        var before = _site.Revisions;
        await _site.Connect().SettleAsync();
        _site.Revisions.ShouldBe(before);
    }

    /// <summary>A cluster with other data can replace none, and the attempt must not outdate the original.</summary>
    private async Task AcceptStrangerAsync(string name)
    {
        _site.Clusters.Remove(name, out var original);
        _site[name].Put(_site.Keys[0].LastWrite, []);
        var before = _site.Revisions;
        await Grow().AcceptAsync(name, null, default).ShouldFailAsync();
        await JournalSeparation.SeparateAsync(_site.Open(name), _site.Keys[0], new Dictionary<string, string>(), "backup", default);
        _site.Revisions.ShouldBe(before);
        _site.Clusters[name] = original!;
    }

    private async Task WaitForSettlementAsync(JournalRouter router, string name)
    {
        using var stop = new CancellationTokenSource(TimeSpan.FromSeconds(25), Scheduler.Time);
        await new IdRecordMover(router).KeepCompletingMovesAsync(stop.Token);
        var moved = _ids.Count(id => router.Topology!.GetOwner(KeyName.Of(id)).Name == name);
        _site[name].List(PersistenceKeys.WithPrefix(router.Keys.Key('h'))).Count().ShouldBe(moved);
    }

    private async Task SurveySilentAsync()
    {
        var silent = random.Pick(_names[1..]);
        var never = new TaskCompletionSource();
        var links = new ClusterConnections(
            new Dictionary<string, QuorumStore> { ["first"] = _site.Open("first") },
            cluster => _site.Open(cluster.Endpoints, cluster.Name == silent ? () => never.Task : null));
        var statuses = await SurveyAsync(new(links, _site.Keys[0]));
        statuses.Where(status => status.Problem is not null).Select(status => status.Name).ShouldBe([silent]);
    }

    private async Task SeparateAsync()
    {
        var keys = _site.Keys[0];
        var endpoints = _names.ToDictionary(name => name, name => $"copy-of-{name}");
        foreach (var name in _names) _site.Restore(endpoints[name], _site[name].SaveBackup());
        var before = _site.Revisions;
        var serving = JournalSeparation.SeparateAsync(_site.Open(random.Pick(_names)), keys, endpoints, "backup", default);
        await serving.ShouldFailAsync();
        _site.Revisions.ShouldBe(before);
        foreach (var name in _names)
            await JournalSeparation.SeparateAsync(_site.Open(endpoints[name]), keys, endpoints, "backup", default);
        var repeated = _site.Open(endpoints[random.Pick(_names)]);
        await JournalSeparation.SeparateAsync(repeated, keys, endpoints, "backup", default);
        var copy = new PluginProcess(_site.Keys, own => Route(endpoints["first"], own));
        var original = _site.Connect();
        foreach (var (serial, id) in _ids.Index())
        {
            await (await copy.StartAsync(id)).PersistAsync(-1);
            (await copy.StartAsync(id)).State.ShouldBe([serial, -1]);
            (await original.StartAsync(id)).State.ShouldBe([serial]);
        }
    }
}
