using ActorQuorum.Etcd;
using ActorQuorum.Locks;
using ActorQuorum.Stores;
using Google.Protobuf;

namespace ActorQuorum.ClientSimulation.Workloads;

/// <summary>A service's rarer calls: many locks at once, locks beside other clients' keys, idempotency keys and large answers.</summary>
internal sealed class CrowdWorkload(Service service)
{
    /// <summary>A deleted key is noticed by its watch, or by the next renewal.</summary>
    private static readonly TimeSpan s_maxNotice = TimeSpan.FromSeconds(12);

    private int _names;

    public bool IsEnding { get; set; }

    public int Running { get; private set; }

    private Random Random => service.Program.Random;

    public void Start()
    {
        foreach (var work in new[] { HoldManyAsync, MeetOtherKeysAsync, LosePlaceAsync, RepeatWithKeyAsync, ReplaceLargeAsync })
            service.Start(_ => RepeatAsync(work));
    }

    private async Task RepeatAsync(Func<string, Task> work)
    {
        Running++;
        while (!IsEnding)
        {
            await service.PauseAsync(2000);
            try
            {
                await work($"crowd/{service.Name}-{++_names}");
            }
            catch (QuorumException e)
            {
                service.CheckIsExcused(e);
            }
        }

        Running--;
    }

    private async Task HoldManyAsync(string name)
    {
        await using var locks = new QuorumLocks(service.Store);
        var count = Random.Next(4) == 0 ? HeldKeyMonitor.MaxWatches + 8 : 2;
        var held = await Task.WhenAll(Enumerable.Range(0, count).Select(number => locks.AcquireAsync($"{name}/{number}")));
        if (await held[0].ReleaseAsync())
            service.Check(await service.Store.GetAsync(held[0].Key.Memory) is null, "ReleasedLocksAreFree", $"{name} is still held");
        service.Check(!held[0].IsHeld, "ReleasedLocksAreFree", $"{name} counts as held after its release");

        if (Random.Next(2) == 0) await service.Store.DeleteAsync(held[^1].Key.Memory);
        else await service.Store.PutAsync(held[^1].Key.Memory, "");
        for (var since = service.Now; held[^1].IsHeld; await service.PauseAsync(500))
        {
            var isOverdue = service.Now - since > s_maxNotice && service.UndisturbedTime > s_maxNotice;
            service.Check(!isOverdue, "HoldersLearnOfTheirLoss", $"{name} counts as held without its key");
        }
    }

    /// <summary>Data below a lock's name is no holder. A key that another client of etcd has named after its lease is one.</summary>
    private async Task MeetOtherKeysAsync(string name)
    {
        var lease = Random.Next(1, int.MaxValue) * (Random.Next(2) == 0 ? 1L : -1);
        await service.Store.Leases.GrantAsync(TimeSpan.FromHours(1), lease);
        string[] holders = [$"{lease:x}", $"{lease}", $"{lease:x}-1", $"{(lease < 0 ? "-" : "")}{Math.Abs(lease):x}"];
        string[] data = ["data", "", "a-z", $"part/{lease:x}", new('a', 40)];
        var isHeld = Random.Next(2) == 0;
        foreach (var key in Random.GetItems(data, Random.Next(3)))
            await service.Store.PutAsync($"{name}/{key}", "", Random.Next(2) * lease);
        foreach (var key in Random.GetItems(holders, isHeld ? 2 : 0)) await service.Store.PutAsync($"{name}/{key}", "", lease);
        if (Random.Next(2) == 0) await service.Store.PutAsync($"{name}/later", "");

        var holder = await service.Locks.FindHolderAsync(name, default);
        service.Check(holder?.Id == (isHeld ? lease : null), "HoldersKeepTheirCount", $"{name} has the holder '{holder}'");
        var wait = TimeSpan.FromMilliseconds(Random.Next(2) * 300);
        var wasCalm = service.UndisturbedTime > TimeSpan.Zero;
        await using var held =
            await (Random.Next(2) == 0 ? service.Locks.TryAcquireAsync(name, wait) : service.Locks.TryAcquireReadAsync(name, wait));
        service.Check(held is null || !isHeld, "HoldersKeepTheirCount", $"it holds {name} beside another client");
        var isExcused = !wasCalm || service.UndisturbedTime <= TimeSpan.Zero;
        service.Check(held is not null || isHeld || isExcused, "FreeLocksAreTaken", $"it does not get {name}");
    }

    /// <summary>A waiter whose key is deleted must queue again. Otherwise it would hold a lock that others see as free.</summary>
    private async Task LosePlaceAsync(string name)
    {
        await using var locks = new QuorumLocks(service.Store);
        var first = await locks.AcquireAsync(name);
        var waiting = Random.Next(2) == 0 ? locks.AcquireAsync(name) : locks.AcquireReadAsync(name);
        await service.PauseAsync(1 << Random.Next(8));
        var queue = (await service.Store.RangeAsync(StoreRange.StartingWith($"{name}/"))).Entries;
        if (queue.Count < 2) return;
        var deleted = queue.MaxBy(entry => entry.CreateRevision)!;
        await service.Store.DeleteAsync(deleted.Key);
        if (!first.IsHeld) return;
        service.Check(!waiting.IsCompletedSuccessfully, "HoldersKeepTheirCount", $"{name} has two holders");

        await first.ReleaseAsync();
        var second = await waiting;
        service.Check(second.FencingToken > deleted.CreateRevision, "HoldersKeepTheirCount", $"{name} is held with a deleted key");
    }

    private async Task RepeatWithKeyAsync(string name)
    {
        using var patience = new CancellationTokenSource(TimeSpan.FromMilliseconds(Random.Next(10)), service.Program.Time);
        await ((Task)service.Store.WithIdempotencyKey(name).PutAsync(name, "", patience.Token))
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        var revision = await service.Store.WithIdempotencyKey(name).PutAsync(name, "");
        var stored = await service.Store.GetAsync(name);
        service.Check((stored?.Version, stored?.ModRevision) == (1, revision), "WritesHappenOnce", $"{name} has version {stored?.Version}");
    }

    private async Task ReplaceLargeAsync(string name)
    {
        var value = Random.GetString("ab", 1 << Random.Next(10, 18));
        await service.Store.PutAsync(name, value);
        RequestOp delete = new() { RequestDeleteRange = new() { Key = ByteString.CopyFromUtf8(name), PrevKv = true } };
        var (answer, _) = await service.Store.CommitAsync(new TxnRequest { Success = { delete } }, default);
        var deleted = answer.Responses[0].ResponseDeleteRange.PrevKvs.SingleOrDefault()?.Value.ToStringUtf8();
        service.Check(deleted == value, "WritesHappenOnce", $"the delete of {name} returns another value");
    }
}
