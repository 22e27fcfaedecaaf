using System.Collections.Concurrent;
using ActorQuorum.Mutants.Tests.Compilation;

namespace ActorQuorum.Searches;

/// <summary>
/// Tries the standard searches on bugs that nobody chose. They first run without a change, and note where each would make a difference.
/// A change then gets only those searches, until one fails or its time is over.
/// </summary>
internal sealed class ChangeTrial(int seed, int count, TimeSpan timePerChange)
{
    private static readonly TimeSpan s_maxSearch = TimeSpan.FromMinutes(10);
    private static readonly TimeSpan s_startTime = TimeSpan.FromSeconds(20);

    private readonly string _folder = Path.Combine(SourceTree.Root, "artifacts", "changes");
    private readonly ConcurrentDictionary<Search, SearchResult> _controls = [];
    private int _found;

    public async Task<bool> RunAsync()
    {
        var program = ProgramCopy.Create(_folder);
        var changes = Change.Draw(seed, Math.Min(count, SearchProcess.MaxChanges));
        foreach (var (name, bytes) in Change.Compile(changes)) await File.WriteAllBytesAsync(Path.Combine(_folder, $"{name}.dll"), bytes);
        await ForEachAsync(program, Search.Standard, ControlAsync);
        await ForEachAsync(program, changes.Index(), async (process, change) =>
            Console.WriteLine($"{change.Index + 1}. {change.Item}\n    {await TryAsync(process, change.Index + 1)}"));
        Console.WriteLine($"found: {_found} of {changes.Count} changes");
        return _controls.Values.All(control => control.Failure is null);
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
        _controls[search] = await process.RunAsync(change: 0, search, s_maxSearch);
        if (_controls[search].Failure is { } failure) Console.WriteLine($"{search.Name} fails without a change: {failure}");
    }

    private async Task<string> TryAsync(SearchProcess process, int change)
    {
        var touching = _controls.Where(control => control.Value.Failure is null && control.Value.Touched.Contains(change)).ToList();

        // The kinds take turns, and each test class counts as a kind.
        var ordered = touching.OrderBy(control => control.Value.Duration).GroupBy(control => control.Key.Name.Split(' ', '.')[0])
            .SelectMany(kind => kind.Index()).OrderBy(next => (next.Index + 1) * next.Item.Value.Duration).Select(next => next.Item);
        var spent = TimeSpan.Zero;
        var tried = 0;
        foreach (var (search, control) in ordered.TakeWhile(_ => spent < timePerChange))
        {
            var result = await process.RunAsync(change, search, s_startTime + (5 * control.Duration));
            spent += result.Duration;
            tried++;
            if (result.Failure is null) continue;

            // An earlier change may have damaged the process, or the machine may have been busy.
            process.Dispose();
            if ((await process.RunAsync(change, search, s_startTime + (5 * control.Duration))).Failure is null) continue;
            process.Dispose();
            Interlocked.Increment(ref _found);
            return $"found by {search.Name}: {result.Failure}";
        }

        return touching.Count == 0 ? "SURVIVED: it makes no difference in any search" : $"SURVIVED {tried} of {touching.Count} searches";
    }
}
