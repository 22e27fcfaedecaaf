using System.Collections.Concurrent;

namespace ActorQuorum.PropertyTests;

/// <summary>Mutation testing: counts how many of a random sample of mutations the standard tests detect.</summary>
/// <remarks>
/// Each test first runs unmutated, and records which mutations would have made a difference to it. It then runs with all of those that
/// are still undetected, because most are harmless, and bisects them if it fails. A mutation counts as detected only if a test fails
/// with that mutation alone. One mutation can mask another, which lowers the result.
/// </remarks>
internal sealed class MutationRun(int seed, int count)
{
    private static readonly TimeSpan s_maxSearch = TimeSpan.FromMinutes(10);
    private static readonly TimeSpan s_startTime = TimeSpan.FromSeconds(10);

    private readonly string _folder = Path.Combine(Repository.Root, "artifacts", "mutations");
    private readonly ConcurrentDictionary<SeededRun, RunResult> _controls = [];
    private readonly ConcurrentDictionary<int, string> _found = [];

    public async Task<bool> RunAsync()
    {
        var program = ProgramCopy.Create(_folder);
        var mutations = Mutation.Sample(seed, Math.Min(count, WorkerProcess.MaxMutations));
        foreach (var (name, bytes) in Mutation.Compile(mutations))
            await File.WriteAllBytesAsync(Path.Combine(_folder, $"{name}.dll"), bytes);
        await ForEachAsync(program, SeededRun.Standard, ControlAsync);
        var sound = _controls.Keys.Where(search => _controls[search].Failure is null)
            .OrderBy(search => _controls[search].Duration).ToList();
        var touching = sound.SelectMany(search => _controls[search].Touched, (search, number) => (search, number))
            .ToLookup(pair => pair.number, pair => pair.search);

        // Most endless loops show at once. Among other mutations, each would cost several time limits.
        await ForEachAsync(program, touching, (process, searches) => TryAsync(process, searches.First(), [searches.Key]));
        await ForEachAsync(program, sound, (process, search) => TryAsync(process, search, _controls[search].Touched));
        for (var number = 1; number <= mutations.Count; number++)
        {
            var result = _found.GetValueOrDefault(number, $"SURVIVED the {touching[number].Count()} tests that it affects");
            Console.WriteLine($"{number}. {mutations[number - 1]}\n    {result}");
        }

        Console.WriteLine($"found: {_found.Count} of {mutations.Count} mutations, with {sound.Count} tests");
        return mutations.Count > 0 && sound.Count > 0 && _controls.Values.All(control => control.Failure is null);
    }

    private static Task ForEachAsync<T>(string program, IEnumerable<T> items, Func<WorkerProcess, T, Task> work)
    {
        ConcurrentQueue<T> waiting = new(items);
        return Task.WhenAll(Enumerable.Range(0, Environment.ProcessorCount).Select(async _ =>
        {
            using var process = new WorkerProcess(program);
            while (waiting.TryDequeue(out var item)) await work(process, item);
        }));
    }

    private async Task ControlAsync(WorkerProcess process, SeededRun search)
    {
        _controls[search] = await process.RunAsync(mutations: [], search, s_maxSearch);
        if (_controls[search].Failure is { } failure) Console.WriteLine($"{search.Name} fails without a mutation: {failure}");
    }

    private async Task TryAsync(WorkerProcess process, SeededRun search, int[] mutations)
    {
        mutations = [.. mutations.Except(_found.Keys)];
        var limit = s_startTime + (5 * _controls[search].Duration);
        if (mutations.Length == 0 || (await process.RunAsync(mutations, search, limit)).Failure is not { } failure) return;
        if (mutations.Length > 1)
        {
            await TryAsync(process, search, mutations[..(mutations.Length / 2)]);
            await TryAsync(process, search, mutations[(mutations.Length / 2)..]);
            return;
        }

        // An earlier mutation may have damaged the process, or the machine may have been busy.
        if ((await process.RunAsync(mutations: [], search, limit)).Failure is not null)
        {
            process.Dispose();
            if ((await process.RunAsync(mutations: [], search, limit)).Failure is not null) return;
        }

        if ((await process.RunAsync(mutations, search, limit)).Failure is null) return;
        if (_found.TryAdd(mutations[0], $"found by {search.Name}: {failure}"))
            Console.WriteLine($"{search.Name} finds mutation {mutations[0]}");
    }
}
