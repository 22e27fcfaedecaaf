using System.Globalization;
using ActorQuorum.GenericHost;
using ActorQuorum.Locks;
using ActorQuorum.Server.Tests.Clients;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace ActorQuorum.Server.Tests.Hosting;

/// <summary>Replicas in child processes hold a lock, run a leader service and lead a node, while a job fills their thread pool.</summary>
public sealed class BusyPoolTests
{
    private const string Kept = "lock lost: False, service stopped: False, losses logged: 0, node gives way: False";
    private const string Lost = "lock lost: True, service stopped: True, losses logged: 2, node gives way: True";

    [Fact]
    [Trait("Length", "long")]
    public async Task A_replica_gives_way_only_if_a_work_item_waits_longer_than_MaxStall()
    {
        await using var served = await ServedNode.StartAsync();
        string[] prompt = ["short-queue"];
        string[] stalled = ["long-queue", "hung", "hung-with-trickle", "blocking-requests"];

        var outcomes = await Task.WhenAll(prompt.Concat(stalled).Select(async load =>
        {
            await using var child = new ChildProcess(
                [typeof(Program).Assembly.Location, nameof(BusyPoolTests), load, served.Connection, "00:00:18"]);
            await child.WaitForExitAsync();
            return $"{load}: {child.Output}{child.Errors}";
        }));

        outcomes.ShouldBe([.. prompt.Select(load => $"{load}: {Kept}"), .. stalled.Select(load => $"{load}: {Lost}")]);
    }

    internal static void RunChild(string load, string connection, string maxStall)
    {
        var options = new QuorumLockOptions { MaxStall = TimeSpan.Parse(maxStall, CultureInfo.InvariantCulture) };
        var log = new RecordingLoggers();
        var leading = new TaskCompletionSource<CancellationToken>();
        var app = Replica.StartAsync(connection, builder => builder.Services
            .AddSingleton(leading).AddQuorumLocks(options: options).AddLeaderHostedService<Job>($"leader-{load}", options), log).Result;
        var locks = app.Get<QuorumLocks>();
        var lost = locks.AcquireAsync(load).Result.Lost;
        var stopping = leading.Task.Result;
        var node = QuorumNode.StartLocalAsync(loggers: log).Result;
        node.IsLeader.ShouldBeTrue();
        _ = ((IEmbeddedNode)node).WhileLeadingAsync((_, _) => Task.CompletedTask, options.MaxStall, default);

        // Without the pool, a lease is renewed every 2.5 s, so this many renewals outlast the limit and the TTL.
        var renewalsLeft = (int)((options.MaxStall + options.TimeToLive).TotalSeconds / 2.5) + 3;
        locks.GetSessionAsync().Result.Lease.Extended += () => Interlocked.Decrement(ref renewalsLeft);
        Fill(load);
        while (Volatile.Read(ref renewalsLeft) > 0 && !lost.WaitHandle.WaitOne(100)) continue;
        if (lost.IsCancellationRequested) SpinWait.SpinUntil(() => Describe() == Lost, Eventually.Deadline);
        Console.WriteLine(Describe());
        if (Describe() is not (Kept or Lost)) Console.WriteLine(string.Join('\n', log.Warnings));
        Environment.Exit(0);

        string Describe() => $"lock lost: {lost.IsCancellationRequested}, service stopped: {stopping.IsCancellationRequested}, "
            + $"losses logged: {log.Warnings.Count(line => line.Contains("was lost: the thread pool"))}, "
            + $"node gives way: {log.Has("is transferring its leadership, because the thread pool")}";
    }

    /// <summary>The items sleep in place of synchronous I/O.</summary>
    private static void Fill(string load)
    {
        if (load == "short-queue") Queue(4 * Environment.ProcessorCount, _ => WorkAndRequeue());
        else if (load == "long-queue") Queue(100_000, _ => Thread.Sleep(100));
        else if (load == "hung") Queue(100_000, _ => Thread.Sleep(Timeout.Infinite));
        else if (load == "hung-with-trickle") Queue(100_000, number => Thread.Sleep(number % 20 == 0 ? Timeout.Infinite : 0));
        else new Thread(ReceiveBlockingRequests).Start();

        static void WorkAndRequeue()
        {
            Thread.Sleep(100);
            ThreadPool.QueueUserWorkItem(_ => WorkAndRequeue());
        }

        static void ReceiveBlockingRequests()
        {
            for (; ; Thread.Sleep(50)) Queue(5, _ => Thread.Sleep(Timeout.Infinite));
        }
    }

    private static void Queue(int count, Action<int> item)
    {
        foreach (var number in Enumerable.Range(0, count)) _ = Task.Run(() => item(number));
    }

    private sealed class Job(TaskCompletionSource<CancellationToken> leading) : BackgroundService
    {
        protected override Task ExecuteAsync(CancellationToken stoppingToken)
        {
            leading.TrySetResult(stoppingToken);
            return Task.Delay(Timeout.Infinite, stoppingToken);
        }
    }
}
