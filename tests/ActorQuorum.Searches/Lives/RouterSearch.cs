using ActorQuorum.Journals;
using ActorQuorum.Journals.Growth;
using ActorQuorum.Journals.Slicing;
using ActorQuorum.Scheduling;
using ActorQuorum.Searches.Readers;
using ActorQuorum.StateMachine.Appends;
using ActorQuorum.Stores;
using ActorQuorum.Tests.Searches;

namespace ActorQuorum.Searches.Lives;

/// <summary>
/// A router meets a cluster with any share. It must name what is wrong, and take only a map that it can trust. It asks the other clusters
/// after a refusal or a silence, and at no other time.
/// </summary>
internal sealed class RouterSearch
{
    private const long Known = 10 * ReplacementCheck.Leap;

    private readonly Random _random;
    private readonly JournalSite _site;
    private readonly JournalRouter _router;
    private int _ownRequests;
    private int _otherRequests;
    private double _otherSeconds;

    private RouterSearch(Random random)
    {
        _random = random;
        _site = new(random);
        var links = new ClusterLinks(
            new Dictionary<string, QuorumStore> { ["first"] = _site.Open("first") },
            cluster => _site.Open(cluster.Endpoints, () => CountAsync(cluster.Name)));
        _router = new(links, PlantedMaps.Keys) { TakesAnyMap = random.OneIn(2) };
    }

    private JournalPart Part => _router.Current!.Parts[1];

    [SearchKind("routers", seeds: 1)]
    public static void Run(ulong seed) => JournalSite.Run(seed, rounds: 100, random => new RouterSearch(random).RunAsync());

    private Task CountAsync(string name)
    {
        if (name == "b") _ownRequests++;
        else _otherRequests++;
        return VirtualTime.PassAsync(name == "b" ? 0 : _otherSeconds);
    }

    private async Task RunAsync()
    {
        var map = PlantedMaps.Create(Known);
        if (_random.OneIn(10))
        {
            await MeetRestoredAsync(map);
            return;
        }

        foreach (var name in PlantedMaps.Names) _site[name].Plant(name, map);
        await _router.AdoptAsync(map);
        var view = _router.Current!;
        await _router.AdoptAsync(map.SkipVersions(-_random.Next(2)));
        _router.Current.ShouldBeSameAs(view);
        if (_random.OneIn(4)) await _random.Pick<Func<Task>>(LookAroundAsync, PauseAsync, LeapAsync, LackEndpointsAsync)();
        else await ConfirmAsync(view);
    }

    private async Task MeetRestoredAsync(JournalMap map)
    {
        _site["first"].Plant("first", map, isRestored: true);
        (await JournalSite.SucceedsAsync(_router.VerifyAsync(_router.Current!.Parts[0], default))).ShouldBe(_router.TakesAnyMap);
        _router.Current.Version.ShouldBe(_router.TakesAnyMap ? Known : 0);
    }

    private async Task ConfirmAsync(JournalView view)
    {
        var lag = _random.Pick(-1, -1, -1, 0, 1, ReplacementCheck.Leap + 1, ReplacementCheck.MissedVersions - _random.Next(2));
        var fault = _random.Pick(null, null, null, "another journal", "is swapped", "can lack events", "can lack events", "holds no part");
        var map = PlantedMaps.Create(Known - lag, isForeign: fault == "another journal");
        _site["b"].Plant(fault == "is swapped" ? "c" : "b", map, isRestored: fault == "can lack events");
        if (fault == "holds no part") _site["b"].Delete(new((lag < 0 ? PlantedMaps.Keys.Map : PlantedMaps.Keys.Share).Memory, default));
        if (lag > ReplacementCheck.Leap + 1) fault ??= "was replaced";

        var error = await Record.ExceptionAsync(() => _router.ConfirmAsync(view, Part, default));
        if (fault is not null) error.ShouldBeOfType<QuorumException>().Message.ShouldContain(fault);
        else (error?.GetType()).ShouldBe(lag < 0 ? typeof(StaleRouteException) : null);
        var isTrusted = fault is null or "is swapped" || (fault == "can lack events" && _router.TakesAnyMap);
        _router.Current!.Version.ShouldBe(isTrusted ? Math.Max(Known, map.Version) : Known);
        view.Outdated.IsCancellationRequested.ShouldBe(_router.Current != view);
        Part.ShouldBeSameAs(view.Parts[1], "a new map keeps the queues of the writes");
        (await CopyCheck.IsServingAsync(Part, default) && fault is "was replaced" or "can lack events").ShouldBeFalse();

        var before = _site.Revisions;
        (await JournalSite.SucceedsAsync(_router.AgreeAsync(view, Part, default))).ShouldBe(fault is null);
        (_site.Revisions > before).ShouldBe(fault is null && lag > 0);
        if (fault is not null || lag >= 0) return;
        var opening = ConfirmedReads.OpenAsync(_router, view, Part, isUrgent: false, default).AsTask();
        (await Record.ExceptionAsync(() => opening)).ShouldBeOfType<StaleRouteException>();
    }

    /// <summary>Many errors share one survey, and a later error starts another.</summary>
    private async Task LookAroundAsync()
    {
        for (var version = Known + 1; version <= Known + 2; version++)
        {
            _site["c"].Plant("c", PlantedMaps.Create(version));
            if (_random.OneIn(2)) _site.Stopped.Add("b");
            else _site.Clusters.Remove("b");
            _otherRequests = 0;
            for (var errors = 0; errors < 5; errors++)
            {
                (await JournalSite.SucceedsAsync(_router.VerifyAsync(Part, default))).ShouldBeFalse();
                await VirtualTime.PassAsync(0.1);
            }

            await VirtualTime.PassAsync(3);
            _router.Current!.Version.ShouldBe(version);
            _otherRequests.ShouldBeLessThanOrEqualTo(2);
        }
    }

    private async Task PauseAsync()
    {
        await _router.VerifyAsync(Part, default);
        for (var step = 0; step < 4; step++)
        {
            var pause = _random.Pick(0, 2, 6);
            await VirtualTime.PassAsync(pause);
            _otherSeconds = _random.Pick(0.5, 3);
            _ownRequests = 0;
            var start = Scheduler.Time.GetTimestamp();
            await Part.ReadShareAsync(Part.GetStore(_random.OneIn(2)), default);
            Scheduler.Time.GetElapsedTime(start).TotalSeconds.ShouldBe(step == 0 || pause > 5 ? Math.Min(1, _otherSeconds) : 0, 0.2);
            _ownRequests.ShouldBe(1);
        }
    }

    /// <summary>An answer from before the leaps does not make its cluster a replaced one.</summary>
    private async Task LeapAsync()
    {
        var (found, _) = await Part.ReadShareAsync(Part.Unqueued, default);
        var map = PlantedMaps.Create(Known + ReplacementCheck.MissedVersions);
        await _router.AdoptAsync(map);
        (await JournalSite.SucceedsAsync(_router.VerifyAsync(Part, found, default))).ShouldBeFalse();
        _site["b"].Plant("b", PlantedMaps.Create(Known), isRestored: true);
        (await Part.Replacement.IsReplacedAsync(Part.FindShare(found), default)).ShouldBeFalse();
        _site["b"].Plant("b", map.SkipVersions(-_random.Pick(0, ReplacementCheck.Leap)));
        await _router.VerifyAsync(Part, found, default);
    }

    /// <summary>Only the setup can lead to a cluster without endpoints. Its replacement is accepted on the operator's word.</summary>
    private async Task LackEndpointsAsync()
    {
        var canConnect = _random.OneIn(2);
        var map = PlantedMaps.Create(Known).WithEndpoints(1, canConnect ? "" : "b");
        var router = await RouteAsync("first");
        var error = await Record.ExceptionAsync(() => router.VerifyAsync(router.Current!.Parts[1], default));
        error.ShouldBeOfType<QuorumException>().Message.ShouldContain("Add it to JournalClusters");
        foreach (var name in PlantedMaps.Names) _site[name].Plant(name, map, isRestored: true);
        router = await RouteAsync(PlantedMaps.Names);
        await CopyCheck.RequireNoCopyAsync(router, router.Current!, "b", isDeclared: false, default);

        async Task<JournalRouter> RouteAsync(params string[] names)
        {
            var named = names.ToDictionary(name => name, name => _site.Open(name));
            var links = new ClusterLinks(named, canConnect ? cluster => _site.Open(cluster.Endpoints) : null);
            var created = new JournalRouter(links, PlantedMaps.Keys);
            await created.AdoptAsync(map);
            return created;
        }
    }
}
