using ActorQuorum.Copies;
using ActorQuorum.Stores;

namespace ActorQuorum.ClientSimulation.Workloads;

/// <summary>Services that write new keys, read them back, watch them, and keep a copy.</summary>
internal sealed class KeyWorkload
{
    private static readonly TimeSpan s_deadline = TimeSpan.FromSeconds(10.1);

    /// <summary>A copy that calls itself current lacks no change that is older than this.</summary>
    private static readonly TimeSpan s_maxCopyAge = TimeSpan.FromSeconds(6);

    /// <summary>A watch can meet a silent node twice: once before, and once after it has reconnected.</summary>
    private static readonly TimeSpan s_maxWatchDelay = 2 * s_maxCopyAge;

    private readonly List<(long Revision, TimeSpan At)> _acknowledged = [];
    private readonly HashSet<string> _refused = [];
    private int _lastKey;

    public static StoreRange Keys { get; } = StoreRange.StartingWith("keys/");

    public int Writes => _acknowledged.Count;

    public int PutsAtOnce { get; set; } = 3;

    public void Start(Service service)
    {
        service.Start(WriteAsync);
        service.Start(FollowAsync);
    }

    /// <summary>A write that "had no effect" must not have arrived later.</summary>
    public async Task CheckAllAsync(Service service)
    {
        var missing = _acknowledged.Select(write => write.Revision).ToHashSet();
        await foreach (var entry in service.Store.ReadAllAsync(Keys))
        {
            service.Check(entry.Version == 1 && !_refused.Contains($"{entry.Key}"), "WritesHappenOnce", $"{entry.Key} was stored wrongly");
            missing.Remove(entry.ModRevision);
        }

        service.Check(missing.Count == 0, "WritesHappenOnce", $"the revisions {string.Join(' ', missing)} are lost");
    }

    /// <summary>Makes a call, checks its duration, and returns its error.</summary>
    private static async Task<QuorumException?> CallAsync(Service service, Func<Task> call)
    {
        var startedAt = service.Now;
        QuorumException? error = null;
        try
        {
            await call();
        }
        catch (QuorumException e)
        {
            error = e;
        }

        var duration = service.Now - startedAt;
        var outcome = $"a call took {duration.TotalSeconds:0.0} s: {error?.Message ?? "it succeeded"}";
        service.Check(duration <= s_deadline || service.UnblockedTime < duration, "CallsEndInTime", outcome);
        var isServed = error is null && duration <= Excuses.MaxSearch;
        service.Check(isServed || service.UndisturbedTime <= Excuses.MaxSearch, "ClientsFindTheQuorum", outcome);
        return error;
    }

    private async Task WriteAsync(Service service)
    {
        // Calls that overlap use the stream for small calls.
        while (true)
        {
            await Task.WhenAll(Enumerable.Range(0, 1 + service.Program.Random.Next(PutsAtOnce)).Select(_ => PutAndGetAsync(service)));
            await service.PauseAsync(1000);
        }
    }

    private async Task PutAndGetAsync(Service service)
    {
        var key = $"keys/{++_lastKey}";
        var error = await CallAsync(service, async () => _acknowledged.Add((await service.Store.PutAsync(key, ""), service.Now)));
        if (error is { Error: not QuorumError.OutcomeUnknown }) _refused.Add(key);
        await service.PauseAsync(300);
        await CallAsync(service, async () =>
        {
            var version = (await service.Store.GetAsync(key))?.Version ?? 0;
            var isRight = error is null ? version == 1 : version == 0 || !_refused.Contains(key);
            service.Check(isRight, "WritesHappenOnce", $"{key} has version {version} after: {error?.Message ?? "success"}");
        });
    }

    private async Task FollowAsync(Service service)
    {
        SortedSet<long> seen = [];
        service.Start(_ => WatchAsync(service, seen));
        using var copy = new LocalCopy(service.Store, Keys);
        var startedAt = service.Now;
        while (true)
        {
            await service.PauseAsync(500);
            var isFresh = copy.Current.Revision >= GetRevisionAt(service.Now - s_maxCopyAge);
            service.Check(isFresh || !copy.Current.IsCurrent, "CurrentCopiesAreFresh", $"its copy is at revision {copy.Current.Revision}");
            var missed = _acknowledged.Find(write => write.Revision < seen.Max && !seen.Contains(write.Revision)).Revision;
            service.Check(missed == 0, "WatchesMissNothing", $"its watch has skipped revision {missed}");
            if (service.UndisturbedTime < s_maxWatchDelay || service.Now - startedAt < s_maxWatchDelay) continue;
            var due = GetRevisionAt(service.Now - s_maxWatchDelay);
            var progress = $"its watch is at revision {seen.Max} and its copy at {copy.Current.Revision}, instead of {due}";
            service.Check(seen.Max >= due && copy.Current.Revision >= due, "WatchesKeepUp", progress);
        }
    }

    private async Task WatchAsync(Service service, SortedSet<long> seen)
    {
        await foreach (var changes in service.Store.WatchAsync(Keys, fromRevision: 1))
        {
            service.Check(changes.Revision > seen.Max, "WatchesMissNothing", $"its watch repeats revision {changes.Revision}");
            seen.Add(changes.Revision);
            var (key, entry, _) = changes.Changes.Single();
            service.Check(entry!.Version == 1 && !_refused.Contains($"{key}"), "WritesHappenOnce", $"{key} has version {entry.Version}");
        }
    }

    private long GetRevisionAt(TimeSpan time) => _acknowledged.FindLast(write => write.At <= time).Revision;
}
