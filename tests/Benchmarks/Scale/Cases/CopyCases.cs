using ActorQuorum.Copies;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Primitives;
using Microsoft.Extensions.ServiceDiscovery;
using static ActorQuorum.Benchmarks.Scale.Trial;

namespace ActorQuorum.Benchmarks.Scale.Cases;

/// <summary>
/// Typed values, and the features that keep a copy of keys in the application. The size is the number of keys. In a case that ends with
/// "change", an item is one change that the application waits for.
/// </summary>
internal static class CopyCases
{
    private const int ReplicasPerService = 5;

    public static ScaleCase[] All { get; } =
    [
        new("typed-range", 2000, Via.DotNet, async trial =>
        {
            await trial.FillAsync(trial.CreateKeys(trial.Size), () => $"[\"{trial.CreateValue()}\"]");
            await trial.RepeatAsync(async () => Check((await trial.Store.AsJson<string[]>().RangeAsync(trial.AllKeys)).Count, trial.Size));
        }),

        // The size is the number of callers that update one key at once.
        new("typed-update", 50, Via.DotNet, async trial =>
        {
            var counters = trial.Store.AsJson<int>();
            await trial.MeasureEachAsync(new int[trial.Size], _ => counters.UpdateAsync(trial.Name, count => count + 1), trial.Size);
            Check((await counters.GetAsync(trial.Name))!.Value, trial.Size);
        }),
        KeyCases.ReadAll("list-and-watch", Via.DotNet, async trial =>
            (await trial.Store.ListAndWatchAsync(trial.AllKeys).FirstAsync()).Changes.Count),
        KeyCases.ReadAll("copy-load", Via.Client, async trial =>
        {
            await using var copy = new LocalCopy(trial.Store, trial.AllKeys);
            return (await copy.LoadAsync()).Entries.Count;
        }),
        new("copy-change", 2000, Via.DotNet, async trial =>
        {
            var keys = await trial.FillAsync();
            await using var copy = new LocalCopy(trial.Store, trial.AllKeys);
            await copy.LoadAsync();
            await MeasureChangesAsync(trial, keys, async key =>
            {
                var revision = await trial.Store.PutAsync(key, trial.CreateValue());
                await copy.FollowAsync().FirstAsync(state => state.Revision >= revision);
            });
        }),
        new("settings-load", 500, Via.Client, async trial =>
        {
            await trial.FillAsync();
            await trial.RepeatAsync(() => Task.Run(() => LoadSettings(trial).Dispose()));
        }),
        new("settings-change", 200, Via.Client, async trial =>
        {
            var keys = await trial.FillAsync();
            using var settings = LoadSettings(trial);
            await MeasureChangesAsync(trial, keys, key => PutAndWaitAsync(trial, key, trial.CreateValue(), settings.GetReloadToken()));
        }),

        // The size is the number of replicas of all services. An item includes a lookup of the changed service.
        new("discovery-change", 200, Via.Client, async trial =>
        {
            var services = trial.CreateNames(trial.Size / ReplicasPerService);
            string[] keys = [.. trial.CreateNames(trial.Size).Select((id, i) => $"services/s{services[i % services.Length]}/{id}")];
            await trial.FillAsync(keys, CreateAddress);
            var host = await trial.StartHostAsync(collection => collection.AddQuorumDiscovery());
            var resolver = host.Services.GetRequiredService<ServiceEndpointResolver>();
            await trial.ForEachAsync(keys, ResolveAsync);
            await MeasureChangesAsync(trial, keys, async key =>
            {
                await PutAndWaitAsync(trial, key, CreateAddress(), (await ResolveAsync(key)).ChangeToken);
                Check((await ResolveAsync(key)).Endpoints.Count, ReplicasPerService);
            });

            // These addresses are only resolved, and never called.
            string CreateAddress() => $"http://127.0.0.1:1/{trial.Random.NextInt64()}";

            Task<ServiceEndpointSource> ResolveAsync(string key) =>
                resolver.GetEndpointsAsync($"http://{key.Split('/')[1]}", trial.Ended).AsTask();
        }),
    ];

    private static ConfigurationRoot LoadSettings(Trial trial) =>
        (ConfigurationRoot)new ConfigurationBuilder().AddQuorum(trial.Store, trial.Prefix, JsonSettings.AsSections).Build();

    private static Task MeasureChangesAsync(Trial trial, string[] keys, Func<string, Task> change) =>
        trial.SampleAsync(keys, change, callers: 1);

    private static async Task PutAndWaitAsync(Trial trial, string key, string value, IChangeToken token)
    {
        var changed = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        using var registration = token.RegisterChangeCallback(_ => changed.TrySetResult(), null);
        await trial.Store.PutAsync(key, value);
        await changed.Task;
    }
}
