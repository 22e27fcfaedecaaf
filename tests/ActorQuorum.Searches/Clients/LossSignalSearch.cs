using ActorQuorum.Commands;
using ActorQuorum.Locks;
using ActorQuorum.Tests.Searches;

namespace ActorQuorum.Searches.Clients;

/// <summary>
/// Outside a simulation, other threads tell the holders of a loss. The checks rely only on the order of events, which must hold for any
/// schedule of those threads.
/// </summary>
internal static class LossSignalSearch
{
    private static readonly QuorumLockOptions s_options = new() { TimeToLive = TimeSpan.FromHours(1) };

    [SearchKind("losssignals", seeds: 2)]
    public static void Run(ulong seed)
    {
        var random = new Random((int)seed);
        for (var round = 0; round < 60; round++) random.Pick<Action<Random>>(Release, Release, Lose)(random);
    }

    /// <summary>Each holder knows of its loss before the revocation lets the next one in.</summary>
    private static void Release(Random random)
    {
        var holders = Enumerable.Range(0, random.Next(1, 200)).Select(_ => new CancellationTokenSource()).ToList();
        int? unaware = null;
        using (var locks = new QuorumLocks(new(new PlayedLeases(Answer)), s_options))
        {
            var lease = locks.GetSessionAsync().GetAwaiter().GetResult().Lease;
            foreach (var holder in holders) lease.CancelWhenLost(holder);
        }

        Assert.Equal(0, unaware);

        bool Answer(CommandKind kind, bool avoidsPool)
        {
            if (kind == CommandKind.LeaseRevoke) unaware = holders.Count(holder => !holder.IsCancellationRequested);
            return true;
        }
    }

    /// <summary>The callbacks need no pool, and one that blocks delays no other.</summary>
    private static void Lose(Random random)
    {
        using var locks = new QuorumLocks(new(new PlayedLeases((_, _) => true)), s_options);
        var lease = locks.GetSessionAsync().GetAwaiter().GetResult().Lease;
        var usedPool = Enumerable.Range(0, random.Next(1, 4)).Select(_ => new TaskCompletionSource<bool>()).ToList();
        var allTold = Task.WhenAll(usedPool.Select(next => next.Task));
        foreach (var told in usedPool)
        {
            var holder = new CancellationTokenSource();
            holder.Token.Register(() =>
            {
                told.SetResult(Thread.CurrentThread.IsThreadPoolThread);
                if (!Thread.CurrentThread.IsThreadPoolThread) allTold.Wait();
            });
            lease.CancelWhenLost(holder);
        }

        var asking = new CancellationTokenSource();
        lease.SignalNow(asking);
        Assert.True(asking.IsCancellationRequested);

        _ = lease.LoseAsync("revoked");
        Assert.DoesNotContain(true, allTold.GetAwaiter().GetResult());
    }
}
