using System.Runtime.CompilerServices;
using ActorQuorum.AkkaHosting;
using ActorQuorum.Configuration;
using ActorQuorum.Etcd;
using Akka.Actor;
using Akka.Actor.Setup;
using Akka.Persistence;
using Akka.Persistence.Journal;
using Google.Protobuf;

namespace ActorQuorum.Server.Tests.Costs;

/// <summary>
/// Prints the counts that <c>budgets.txt</c> limits. It needs its own process, because it measures the whole heap and limits the thread
/// pool. The main thread is the client, and its allocations do not count.
/// </summary>
internal static class CostProgram
{
    private const int ValueBytes = 100;
    private const int LargeBytes = 48 << 10;
    private const int Batch = 64;
    private const int Keys = 4096;
    private const int Samples = 21;

    private static int s_lastKey;

    /// <param name="args">An empty directory for the nodes.</param>
    public static void Run(string[] args)
    {
        // The lone node keeps almost no values or log entries in memory. These caches have limits, and would hide the cost of a key.
        StorageOptions uncached = new() { CacheSizeBytes = 0, LogMemoryBytes = 16 << 10, ValueBatchBytes = 4 << 10 };
        var lone = CountedMachine.StartCluster(1, Path.Combine(args[0], "lone"), uncached);
        var three = CountedMachine.StartCluster(3, Path.Combine(args[0], "three"), new());
        CountedMachine.ElectAndStopClock(lone, three);

        // An actor system blocks a pool thread when it starts. The heap does not depend on timing, because each write awaits the last.
        CountedMachine.LimitThreads(8);
        PrintHeap(lone[0]);
        var (leader, follower) = (Serve(three[0]), Serve(three[1]));
        CountedMachine.LimitThreads(1);
        PrintRequests(leader, follower);
        PrintOtherRequests(leader, follower);

        static string Serve(QuorumNode node) =>
            ServerFixture.StartAsync(node, "127.0.0.1:0", time: CountedMachine.Time).GetAwaiter().GetResult().Address;
    }

    /// <summary>For the tests. Other projects use a runtime setting, which this program could not lower.</summary>
    [ModuleInitializer]
    internal static void AddThreads() => ThreadPool.SetMinThreads(16, 1);

    private static void PrintHeap(QuorumNode node)
    {
        Console.WriteLine("stored | heap bytes");
        Print("key", 10_000, count => Task.Run(async () =>
        {
            for (var i = 0; i < count; i++) await node.Store.PutAsync(NextKey(100_000).Memory, new byte[ValueBytes]);
        }));

        var config = BootstrapSetup.Create().WithConfig(new QuorumPersistenceOptions().ToConfig());
        var system = ActorSystem.Create("journal", ActorSystemSetup.Create(config, new QuorumSetup(node)));
        var writer = system.ActorOf<EventWriter>();
        Print("journal event", 3_000, count => writer.Ask(count));
        system.Terminate().Wait();

        static void Print(string name, int count, Func<int, Task> add)
        {
            // The first additions fill the buffers and the caches. A pool can grow later too, so the lower of two equal rounds counts.
            var (start, middle, end) = (GetHeapAfter(add(500)), GetHeapAfter(add(count)), GetHeapAfter(add(count)));
            Console.WriteLine($"{name} | {Math.Min(middle - start, end - middle) / count}");
        }

        static long GetHeapAfter(Task adding)
        {
            adding.GetAwaiter().GetResult();
            CountedMachine.RunUntilIdle();
            return GC.GetTotalMemory(forceFullCollection: true);
        }
    }

    private static void PrintRequests(string leader, string follower)
    {
        Console.WriteLine("request | allocated bytes | actor messages | peer messages | peer bytes | disk writes | flushes");
        foreach (var (role, address) in new[] { ("leader", leader), ("follower", follower) })
        {
            using var client = new BatchClient(address);
            if (address == leader)
                for (var i = 0; i < Keys / Batch; i++) Put(Batch);

            Print($"1 put at the {role}", () => Put(1));
            Print($"{Batch} puts at the {role}", () => Put(Batch));
            Print($"1 get at the {role}", () => Get(1));
            Print($"{Batch} gets at the {role}", () => Get(Batch));

            void Put(int count) => client.Call(
                ServerFixture.Put, count, () =>
                    new PutRequest { Key = NextKey(Keys), Value = ByteString.CopyFrom(new byte[ValueBytes]) }, 1);

            void Get(int count) => client.Call(ServerFixture.Range, count, () => new RangeRequest { Key = NextKey(Keys) }, ValueBytes);
        }
    }

    private static void PrintOtherRequests(string leader, string follower)
    {
        using var near = new BatchClient(leader);
        using var far = new BatchClient(follower);
        near.Call("/etcdserverpb.Lease/LeaseGrant", 1, () => new LeaseGrantRequest { ID = 7, TTL = 60 }, 1);
        Print("1 keep-alive at the leader", () => KeepAlive(near));
        Print("1 keep-alive at the follower", () => KeepAlive(far));

        var range = new RangeRequest { Key = ByteString.CopyFromUtf8("key/"), RangeEnd = ByteString.CopyFromUtf8("key0"), Limit = 300 };
        Print("1 range of 300 keys", () => near.Call(ServerFixture.Range, 1, () => range, 300 * ValueBytes));
        var large = new PutRequest { Key = ByteString.CopyFromUtf8("large"), Value = ByteString.CopyFrom(new byte[LargeBytes]) };
        Print("1 put of 48 KiB", () => near.Call(ServerFixture.Put, 1, () => large, 1));
        Print("1 get of 48 KiB", () => near.Call(ServerFixture.Range, 1, () => new RangeRequest { Key = large.Key }, LargeBytes));

        static void KeepAlive(BatchClient client) =>
            client.Call("/etcdserverpb.Lease/LeaseKeepAlive", 1, () => new LeaseKeepAliveRequest { ID = 7 }, 1);
    }

    /// <summary>The median leaves out what happens rarely: a pool grows, values move to a file, or Kestrel's timer fires.</summary>
    private static void Print(string name, Action call)
    {
        var samples = Enumerable.Range(0, Samples).Select(_ => CountedMachine.Count(call)).ToList();
        var medians = samples[0].Select((_, column) => samples.Select(sample => sample[column]).Order().ElementAt(Samples / 2));
        Console.WriteLine($"{name} | {string.Join(" | ", medians)}");
    }

    /// <summary>Visits each of <paramref name="count"/> keys once, in a scattered order, and then starts again.</summary>
    private static ByteString NextKey(int count) => ByteString.CopyFromUtf8($"key/{++s_lastKey * 7919 % count:D8}");

    /// <summary>Persists as many events as it is asked to, each in its own write.</summary>
    private sealed class EventWriter : ReceivePersistentActor
    {
        public EventWriter() => Command<int>(left =>
        {
            if (left == 0) Sender.Tell(left);
            else Persist(new Tagged(new byte[ValueBytes], ["tag"]), _ => Self.Forward(left - 1));
        });

        public override string PersistenceId => "account-1";
    }
}
