using System.Diagnostics;
using ActorQuorum.Client;
using ActorQuorum.Locks;

namespace ActorQuorum.Server.Tests.Clients;

/// <summary>A child process blocks every thread of its pool for good. So whatever still happens there needs no pool.</summary>
public sealed class StarvedPoolTests
{
    [Theory]
    [InlineData("renewed")]
    [InlineData("lost")]
    public async Task A_lease_needs_no_thread_of_the_pool(string scenario)
    {
        await using var served = await ServedNode.StartAsync();
        await served.AddAliceAsync("own/");
        string[] arguments =
            [typeof(Program).Assembly.Location, nameof(StarvedPoolTests), scenario, served.Connection + ";User=alice;Password=a"];
        using var child = Process.Start(new ProcessStartInfo("dotnet", arguments) { RedirectStandardOutput = true })!;
        try
        {
            (await child.StandardOutput.ReadLineAsync().InTime()).ShouldBe("starved");
            (await child.StandardOutput.ReadLineAsync().InTime()).ShouldBe(scenario);
        }
        finally
        {
            child.Kill();
        }
    }

    internal static void RunChild(string scenario, string connection)
    {
        using var client = new QuorumClient(QuorumClientOptions.Parse(connection));
        client.Store.PutAsync("own/warm", "").GetAwaiter().GetResult();
        if (scenario == "renewed") WaitForRenewal(client);
        else WaitForLoss(client);
        Console.WriteLine(scenario);
    }

    private static void WaitForRenewal(QuorumClient client)
    {
        var lease = RenewedLease.GrantAsync(client.Leases, TimeSpan.FromHours(1), TimeProvider.System).GetAwaiter().GetResult();
        Starve();
        var deadline = lease.Deadlines.Lost;
        SpinWait.SpinUntil(() => lease.Deadlines.Lost > deadline);
    }

    /// <summary>The callback of each lock never returns, and uses a linked token, as a hosted service does.</summary>
    private static void WaitForLoss(QuorumClient client)
    {
        var locks = new QuorumLocks(client.Store);
        var signalled = new CountdownEvent(5);
        for (var i = 0; i < signalled.InitialCount; i++)
        {
            var held = locks.AcquireAsync($"own/lock{i}").GetAwaiter().GetResult();
            CancellationTokenSource.CreateLinkedTokenSource(held.Lost).Token.Register(() => SignalAndBlock(signalled));
        }

        client.Dispose();
        Starve();
        signalled.Wait();
    }

    private static void Starve()
    {
        ThreadPool.SetMinThreads(1, 1).ShouldBeTrue();
        ThreadPool.SetMaxThreads(1, 1).ShouldBeTrue();
        var blocked = new CountdownEvent(1);
        ThreadPool.QueueUserWorkItem(_ => SignalAndBlock(blocked));
        blocked.Wait();

        // Threads from before the limit may still take one item each.
        for (var i = 0; i < 1000; i++) ThreadPool.QueueUserWorkItem(_ => SignalAndBlock(new(1)));
        Console.WriteLine("starved");
    }

    private static void SignalAndBlock(CountdownEvent signal)
    {
        signal.Signal();
        new ManualResetEventSlim().Wait();
    }
}
