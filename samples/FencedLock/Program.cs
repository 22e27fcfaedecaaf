// A resource that rejects writes from a process that has lost its lock.
// Start a cluster (aq cluster), then run this program in two terminals:
// dotnet run --project samples/FencedLock -- 127.0.0.1:2391 127.0.0.1:2392 127.0.0.1:2393
// Suspend the first process with Ctrl-Z. Once the second process starts writing, resume the first with fg.
using System.Globalization;
using ActorQuorum.Client;
using ActorQuorum.Locks;
using ActorQuorum.Stores;

using var client = new QuorumClient(args);
await using var locks = new QuorumLocks(client.Store, new() { TimeToLive = TimeSpan.FromSeconds(5) });
await using var held = await locks.AcquireAsync("report");

// Checking held.IsHeld first would not help, because the process can be paused between the check and the write.
for (var line = 1; await TryWriteAsync(client.Store, held.FencingToken, $"line {line}"); line++)
{
    if (line == 1) Console.WriteLine($"writing with token {held.FencingToken}");
    await Task.Delay(TimeSpan.FromMilliseconds(100));
}

Console.WriteLine($"token {held.FencingToken} was refused: there is a newer holder");

// The protected resource stores the highest token it has seen and rejects lower tokens.
static async Task<bool> TryWriteAsync(QuorumStore store, long token, string text)
{
    while (true)
    {
        var latest = await store.GetAsync("report");
        if (latest is not null && long.Parse(latest.Value.ToString().Split(':')[0], CultureInfo.InvariantCulture) > token) return false;
        if ((await store.CompareAndSetAsync("report", latest?.ModRevision ?? 0, $"{token}:{text}")).IsCommitted) return true;
    }
}
