using ActorQuorum.Locks;

namespace ActorQuorum.ClientSimulation.Workloads;

internal enum LockKind
{
    Exclusive,
    Semaphore,
    ReadersAndWriters,
}

/// <summary>Services that compete for one lock, and each keep another one for the whole run.</summary>
internal sealed class LockWorkload(LockKind kind)
{
    private const string Name = "contended";
    private const int Places = 2;
    private static readonly TimeSpan s_shortWork = TimeSpan.FromMilliseconds(20);

    /// <summary>The tokens are taken at the start, because reading <see cref="QuorumLock.Lost"/> also checks the clock.</summary>
    private readonly List<(bool IsReader, CancellationToken Lost)> _holders = [];

    public int Taken { get; private set; }

    public void Start(Service service)
    {
        service.Start(KeepAsync);
        service.Start(CompeteAsync);
    }

    /// <summary>Tries the lock again and again.</summary>
    public async Task RushAsync(Service service, TimeSpan wait, TimeSpan until)
    {
        while (service.Now < until)
        {
            await TryWorkAsync(service, wait, s_shortWork);
            await service.PauseAsync(10);
        }
    }

    /// <summary>A refused try must not block another try.</summary>
    public static async Task TryBesideRefusedAsync(Service service)
    {
        await using var locks = new QuorumLocks(service.Store);
        await locks.AcquireReadAsync("read");
        var writers = Task.WhenAll(Enumerable.Range(0, 4).Select(_ => locks.TryAcquireAsync("read")));
        var readers = await Task.WhenAll(Enumerable.Range(0, 4).Select(_ => locks.TryAcquireReadAsync("read")));
        await writers;
        service.Check(!readers.Contains(null), "FreeLocksAreTaken", "a reader is refused beside readers");
    }

    private static async Task KeepAsync(Service service)
    {
        while (true)
        {
            try
            {
                var held = await service.Locks.AcquireAsync($"kept/{service.Name}");
                while (!held.Lost.IsCancellationRequested) await service.PauseAsync(200);
                service.Check(service.ReachableTime <= Excuses.MaxSearch, "LocksAreKept", "it has lost its lock");
            }
            catch (QuorumException e)
            {
                service.CheckIsExcused(e);
                await service.PauseAsync(500);
            }
        }
    }

    private async Task CompeteAsync(Service service)
    {
        var random = service.Program.Random;
        while (true)
        {
            try
            {
                // Some work outlasts a lease, so that a holder is replaced while it works.
                var work = TimeSpan.FromSeconds(random.Next(4) == 0 ? 20 : 0.3);
                await TryWorkAsync(service, TimeSpan.FromSeconds(random.Next(4)), work);
            }
            catch (QuorumException e)
            {
                service.CheckIsExcused(e);
            }

            await service.PauseAsync(1000);
        }
    }

    private async Task TryWorkAsync(Service service, TimeSpan wait, TimeSpan work)
    {
        var isReader = kind == LockKind.ReadersAndWriters && service.Program.Random.Next(2) == 0;
        await using var held = await (kind == LockKind.Semaphore ? service.Locks.TryAcquireSemaphoreAsync(Name, Places, wait)
            : isReader ? service.Locks.TryAcquireReadAsync(Name, wait)
            : service.Locks.TryAcquireAsync(Name, wait));
        if (held is null) return;
        var inWay = _holders.Count(other => !other.Lost.IsCancellationRequested && !(isReader && other.IsReader));
        service.Check(inWay < (kind == LockKind.Semaphore ? Places : 1), "HoldersKeepTheirCount", $"it holds beside {inWay} others");
        var holder = (isReader, held.Lost);
        _holders.Add(holder);
        Taken++;
        await Task.Delay(work, service.Program.Time);
        _holders.Remove(holder);
    }
}
