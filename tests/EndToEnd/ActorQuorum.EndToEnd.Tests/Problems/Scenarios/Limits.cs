using ActorQuorum.EndToEnd.Tests.Problems.Fixtures;
using ActorQuorum.Stores;

namespace ActorQuorum.EndToEnd.Tests.Problems.Scenarios;

/// <summary>Quotas, memory and descriptors that run out.</summary>
internal static class Limits
{
    private const string DiskQuota = "storage.disk-quota = 1MiB";

    public static async Task ApproachMemoryQuotaAsync(Trial trial)
    {
        await trial.StartAsync(1, "storage.quota = 1MiB");
        await trial.N1.PutAsync(keys: 98, valueBytes: 1, prefix: new('k', 10_000));
        await trial.SeeAsync(trial.N1);
        await trial.N1.Store.DeleteAsync(StoreRange.All);

        // The keys of the newest revision stay for watches, even if it has deleted them.
        await trial.N1.Store.PutAsync("next", "write");
    }

    public static Func<Trial, Task> FillDiskQuota(int percent) => async trial =>
    {
        await trial.StartAsync(1, DiskQuota);
        await trial.N1.PutAsync(keys: 2, valueBytes: (1 << 19) * percent / 100);
        await trial.SeeAsync(trial.N1);
        await trial.N1.Store.DeleteAsync(StoreRange.All);
    };

    public static async Task FillJournalAsync(Trial trial)
    {
        await trial.StartAsync(1, DiskQuota);
        await SaveSnapshotAsync();
        var refusal = await Should.ThrowAsync<QuorumException>(SaveSnapshotAsync);
        refusal.Error.ShouldBe(QuorumError.NoSpace);
        await trial.SeeAsync(trial.N1);

        trial.N1.Configure("storage.disk-quota = 16MiB");
        await trial.N1.RestartAsync();
        await trial.WaitUntilHealthyAsync(trial.N1);
        await SaveSnapshotAsync();

        Task SaveSnapshotAsync() => trial.N1.Store.PutAsync($"akka-persistence/{Guid.NewGuid()}/snapshot", new byte[800_000]);
    }

    public static async Task AllowFewDescriptorsAsync(Trial trial)
    {
        trial.Create(1);
        trial.N1.Member.OpenFiles = 800;
        await trial.N1.StartProcessAsync();
        await trial.SeeAsync(trial.N1);

        await trial.N1.StopAsync();
        trial.N1.Member.OpenFiles = 1024;
        await trial.N1.StartProcessAsync();
    }

    /// <summary>This heap is large enough for about 600 connections.</summary>
    public static async Task ConnectToSmallHeapAsync(Trial trial)
    {
        trial.Create(1);
        trial.N1.Member.HeapBytes = 96 << 20;
        await trial.N1.StartProcessAsync();
        await trial.SeeNothingAsync(trial.N1);
        using var connections = new IdleConnections(trial.N1);
        await connections.OpenAsync(440);
        await trial.SeeAsync(trial.N1);
        connections.Dispose();
    }

    public static async Task ConnectNearFileLimitAsync(Trial trial)
    {
        trial.Create(1);
        trial.N1.Member.OpenFiles = 1024;
        await trial.N1.StartProcessAsync();
        await trial.SeeNothingAsync(trial.N1);
        using var connections = new IdleConnections(trial.N1);
        await trial.ApproachAsync(trial.N1, () => connections.OpenAsync(4));

        // The problem must stay when the node closes a few files.
        await connections.OpenAsync(15);
        await trial.SeeAsync(trial.N1);
        connections.Dispose();
    }

    private sealed class IdleConnections(Machine machine) : IDisposable
    {
        private readonly List<StalledClient> _clients = [];

        public async Task OpenAsync(int count)
        {
            for (var opened = 0; opened < count; opened++) _clients.Add(await StalledClient.ConnectAsync(machine.Member.ClientAddress));
        }

        public void Dispose() => _clients.ForEach(client => client.Dispose());
    }
}
