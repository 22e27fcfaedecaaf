using System.Collections.Concurrent;

namespace ActorQuorum.Searches;

/// <summary>
/// Tries the standard searches on bugs that nobody chose. They first run without a change, and note where each would make a difference.
/// Each search then gets all changes that are not found yet, because most of those are harmless. If it fails, it gets each half of them.
/// A change counts as found only if a search fails with that change alone. One change can hide another, which lowers the result.
/// </summary>
internal sealed class ChangeTrial(int seed, int count)
{
    private static readonly TimeSpan s_maxSearch = TimeSpan.FromMinutes(10);
    private static readonly TimeSpan s_startTime = TimeSpan.FromSeconds(10);

    private readonly string _folder = Path.Combine(Repository.Root, "artifacts", "changes");
    private readonly ConcurrentDictionary<Search, SearchResult> _controls = [];
    private readonly ConcurrentDictionary<int, string> _found = [];

    public async Task<bool> RunAsync()
    {
        var program = ProgramCopy.Create(_folder);
        var changes = Change.Draw(seed, Math.Min(count, SearchProcess.MaxChanges));
        foreach (var (name, bytes) in Change.Compile(changes)) await File.WriteAllBytesAsync(Path.Combine(_folder, $"{name}.dll"), bytes);
        await ForEachAsync(program, Search.Standard, ControlAsync);
        var sound = _controls.Keys.Where(search => _controls[search].Failure is null)
            .OrderBy(search => _controls[search].Duration).ToList();
        var touching = sound.SelectMany(search => _controls[search].Touched, (search, number) => (search, number))
            .ToLookup(pair => pair.number, pair => pair.search);

        // Most endless loops show at once. Among other changes, each would cost several time limits.
        await ForEachAsync(program, touching, (process, searches) => TryAsync(process, searches.First(), [searches.Key]));
        await ForEachAsync(program, sound, (process, search) => TryAsync(process, search, _controls[search].Touched));
        for (var number = 1; number <= changes.Count; number++)
        {
            var result = _found.GetValueOrDefault(number, $"SURVIVED the {touching[number].Count()} searches that it affects");
            Console.WriteLine($"{number}. {changes[number - 1]}\n    {result}");
        }

        Console.WriteLine($"found: {_found.Count} of {changes.Count} changes, with {sound.Count} searches");
        return changes.Count > 0 && sound.Count > 0 && _controls.Values.All(control => control.Failure is null);
    }

    private static Task ForEachAsync<T>(string program, IEnumerable<T> items, Func<SearchProcess, T, Task> work)
    {
        ConcurrentQueue<T> waiting = new(items);
        return Task.WhenAll(Enumerable.Range(0, Environment.ProcessorCount).Select(async _ =>
        {
            using var process = new SearchProcess(program);
            while (waiting.TryDequeue(out var item)) await work(process, item);
        }));
    }

    private async Task ControlAsync(SearchProcess process, Search search)
    {
        _controls[search] = await process.RunAsync(changes: [], search, s_maxSearch);
        if (_controls[search].Failure is { } failure) Console.WriteLine($"{search.Name} fails without a change: {failure}");
    }

    private async Task TryAsync(SearchProcess process, Search search, int[] changes)
    {
        changes = [.. changes.Except(_found.Keys)];
        var limit = s_startTime + (5 * _controls[search].Duration);
        if (changes.Length == 0 || (await process.RunAsync(changes, search, limit)).Failure is not { } failure) return;
        if (changes.Length > 1)
        {
            await TryAsync(process, search, changes[..(changes.Length / 2)]);
            await TryAsync(process, search, changes[(changes.Length / 2)..]);
            return;
        }

        // An earlier change may have damaged the process, or the machine may have been busy.
        if ((await process.RunAsync(changes: [], search, limit)).Failure is not null)
        {
            process.Dispose();
            if ((await process.RunAsync(changes: [], search, limit)).Failure is not null) return;
        }

        if ((await process.RunAsync(changes, search, limit)).Failure is null) return;
        if (_found.TryAdd(changes[0], $"found by {search.Name}: {failure}")) Console.WriteLine($"{search.Name} finds change {changes[0]}");
    }
}
