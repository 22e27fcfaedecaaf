using System.Diagnostics;
using ActorQuorum.Client;
using ActorQuorum.Configuration;
using ActorQuorum.GenericHost;
using ActorQuorum.Locks;
using ActorQuorum.Node;
using ActorQuorum.Stores;

namespace ActorQuorum.Server.Tests.Clients;

/// <summary>A child process permanently blocks its whole thread pool, so anything that still works there needs no pool thread.</summary>
public sealed class StarvedPoolTests
{
    [Theory]
    [Trait("Length", "long")]
    [InlineData("renewed")]
    [InlineData("lost")]
    [InlineData("renewed by a node")]
    [InlineData("renewed by a follower")]
    [InlineData("deposed")]
    [InlineData("logged in again")]
    [InlineData("key deleted")]
    [InlineData("lease revoked")]
    [InlineData("handed over")]
    public async Task A_lease_needs_no_thread_of_the_pool(string scenario)
    {
        await using var served = await ServedNode.StartAsync();
        await served.AddAliceAsync("own/");
        if (scenario == "logged in again") await served.ServeAgainAsync(new() { TokenMaxAge = TimeSpan.FromSeconds(3) });
        string[] arguments =
            [typeof(Program).Assembly.Location, nameof(StarvedPoolTests), scenario, served.Connection + ";User=alice;Password=a"];
        using var child = Process.Start(new ProcessStartInfo("dotnet", arguments) { RedirectStandardOutput = true })!;
        try
        {
            (await child.StandardOutput.ReadLineAsync().InTime()).ShouldBe("starved");
            if (scenario == "key deleted") await served.Store.DeleteAsync(StoreRange.StartingWith("own/lock"));
            if (scenario == "lease revoked") await served.Node.Leases.RevokeAsync((await served.Node.Leases.ListAsync()).Single());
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
        if (scenario is "renewed" or "logged in again") WaitForRenewal(client.Leases);
        else if (scenario == "lost") WaitForLoss(client);
        else if (scenario is "key deleted" or "lease revoked") WaitForOperator(client);
        else if (scenario == "handed over") WaitForHandOver();
        else if (scenario == "deposed") WaitForEndOfTerm();
        else if (scenario == "renewed by a follower") WaitForRenewal(StartFollowerAsync().GetAwaiter().GetResult().Leases);
        else WaitForRenewal(QuorumNode.StartLocalAsync().GetAwaiter().GetResult().Leases);
        Console.WriteLine(scenario);
    }

    /// <summary>Its renewals cross real sockets in both directions.</summary>
    private static async Task<QuorumNode> StartFollowerAsync()
    {
        MemberContact[] members = [new("n1", Loopback.FreeAddress()), new("n2", Loopback.FreeAddress())];
        var nodes = await Task.WhenAll(members.Select(member => QuorumNode.StartAsync(new NodeOptions
        {
            Name = member.Name, ClusterName = "starved", Members = members, Storage = StorageKind.Memory, DataDirectory = "",
        })));
        await Eventually.ShouldBeAsync(() => nodes.Any(node => node.IsLeader), "a leader");
        foreach (var node in nodes) await node.Store.PutAsync("warm", "");
        return nodes.First(node => !node.IsLeader);
    }

    private static void WaitForRenewal(QuorumLeases leases)
    {
        var lease = RenewedLease.GrantAsync(leases, TimeSpan.FromHours(1), TimeProvider.System).GetAwaiter().GetResult();
        var reported = 0L;
        lease.Extended += () => Volatile.Write(ref reported, lease.Deadlines.Lost);
        Starve();
        for (var renewals = 0; renewals < 3; renewals++)
        {
            var deadline = lease.Deadlines.Lost;
            SpinWait.SpinUntil(() => Volatile.Read(ref reported) > deadline);
        }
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

    private static void WaitForOperator(QuorumClient client)
    {
        var locks = new QuorumLocks(client.Store, new() { TimeToLive = TimeSpan.FromHours(1), MaxStall = TimeSpan.FromHours(1) });
        var held = locks.AcquireAsync("own/lock").GetAwaiter().GetResult();
        Starve();
        held.Lost.WaitHandle.WaitOne();
    }

    private static void WaitForHandOver()
    {
        var cluster = LocalCluster.StartAsync(3).GetAwaiter().GetResult();
        foreach (IEmbeddedNode node in cluster.Nodes)
            _ = node.WhileLeadingAsync((_, _) => Task.CompletedTask, TimeSpan.FromSeconds(2), default);
        SpinWait.SpinUntil(() => cluster.Nodes.Any(node => node.IsLeader));
        Starve();
        var term = cluster.Nodes[0].Status.Term;
        SpinWait.SpinUntil(() => cluster.Nodes[0].Status.Term > term);
    }

    private static void WaitForEndOfTerm()
    {
        var cluster = LocalCluster.StartAsync(3).GetAwaiter().GetResult();
        var leading = new TaskCompletionSource<(QuorumNode Node, CancellationToken Token)>();
        foreach (var node in cluster.Nodes)
        {
            _ = node.WhileLeadingAsync((_, token) =>
            {
                ThreadPool.QueueUserWorkItem(_ => leading.TrySetResult((node, token)));
                return Task.Delay(Timeout.Infinite, token);
            });
        }

        var (leader, term) = leading.Task.GetAwaiter().GetResult();
        Starve();

        // Without the pool, each call asks only once.
        while (!term.WaitHandle.WaitOne(TimeSpan.FromMilliseconds(200)))
            _ = ((IServedNode)leader).HandOverAsync(default, Eventually.Deadline);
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
