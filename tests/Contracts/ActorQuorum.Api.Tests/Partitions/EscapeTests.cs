using System.Net;
using System.Net.Sockets;
using System.Threading.Channels;
using System.Threading.RateLimiting;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.TestKit.Searches;
using Akka.Actor;
using Akka.Streams;
using Akka.Streams.Dsl;
using static ActorQuorum.Api.Tests.Partitions.SearchTests;

namespace ActorQuorum.Api.Tests.Partitions;

/// <summary>Code that leaves the simulation is reported with its line. Ordinary async code stays inside.</summary>
public sealed class EscapeTests
{
    private static readonly TimeSpan s_hour = TimeSpan.FromHours(1);

    private static readonly Dictionary<string, Func<ProgramContext, Task>> s_slips = new()
    {
        ["reads the real clock"] = async _ =>
            await new TokenBucketRateLimiter(new() { TokenLimit = 1, TokensPerPeriod = 1, ReplenishmentPeriod = s_hour }).DisposeAsync(),
        ["another thread"] = async _ =>
            await Task.Factory.StartNew(() => { }, default, TaskCreationOptions.LongRunning, TaskScheduler.Default),
        ["blocks its thread"] = async program => program.Store.GetAsync("key").Wait(),
        ["nothing awaited"] = async program => _ = Task.Run(async () => (await program.Store.GetAsync("key")).ShouldNotBeNull()),
        ["only a supervisor or the log saw it"] = async program => program.CreateActorSystem().ActorOf(Props.Create<Failing>()).Tell(1),
        ["DivideByZero"] = async program =>
            Source.Single(0).Select(zero => 1 / zero).To(Sink.Ignore<int>()).Run(program.CreateActorSystem().Materializer()),
        ["Throttle"] = async program => await Source.Single(1).Throttle(1, s_hour, 1, ThrottleMode.Shaping)
            .RunForeach(_ => { }, program.CreateActorSystem().Materializer()),
        ["opens a socket"] = async program =>
        {
            using var listener = new TcpListener(IPAddress.Loopback, 0);
            listener.Start();
            using var client = new TcpClient();
            client.Connect((IPEndPoint)listener.LocalEndpoint);
        },
    };

    public static TheoryData<string> Slips => [.. s_slips.Keys];

    [Theory]
    [MemberData(nameof(Slips))]
    public void A_search_fails_with_the_line_of_a_slip(string slip)
    {
        var first = Fail(Alone(s_slips[slip])).Message.Split('\n')[0];

        first.ShouldContain(slip);
        first.ShouldContain("EscapeTests.cs:line ");
    }

    [Theory]
    [InlineData("reads the real clock")]
    [InlineData("nothing awaited")]
    public void A_scripted_test_only_warns(string slip)
    {
        var cluster = new SimulatedCluster(nodes: 3, seed: 1);
        cluster.StartProgram("app", s_slips[slip]);

        SimulatedCluster.Replay(1, _ => cluster, _ => cluster.RunFor(TimeSpan.FromSeconds(5)));

        cluster.Warnings.ShouldHaveSingleItem().ShouldContain(slip);
    }

    [Fact]
    public void Work_in_the_shared_queue_can_call_back_into_the_test() => FaultSearch.Run((cluster, faults) =>
    {
        using var source = new CancellationTokenSource();
        var calls = 0;
        source.Token.Register(() => calls++);
        cluster.StartProgram("app", program => Task.Run(async () =>
        {
            await Task.Yield();
            source.Cancel();
            await program.Store.PutAsync("key", "value");
        }));
        faults.Run();
        calls.ShouldBe(1);
    }, Quick);

    [Fact]
    public void Own_settings_stay_as_they_are() => new SimulatedCluster(nodes: 1, seed: 1).Run(async program =>
        program.CreateActorSystem("executor = x, shop { executor = fast, type = MailDispatcher }").Settings.Config.GetString("shop.type"))
        .ShouldBe("MailDispatcher");

    [Fact]
    public void Unseeded_data_fails_a_search() =>
        Fail(Alone(program => program.Store.PutAsync("id", $"{Guid.NewGuid()}"))).Message.ShouldMatch("two runs.*\nfirst:.*put 'id'");

    [Fact]
    public void The_seed_decides_the_order_of_tasks()
    {
        HashSet<string> orders = [];
        SimulatedCluster.TrySeeds(8, seed => new(nodes: 1, seed), cluster => cluster.Run(async _ =>
        {
            var order = "";
            await Task.WhenAll(Task.Run(() => order += "a"), Task.Run(() => order += "b"));
            orders.Add(order);
        }));

        orders.ShouldBe(["ab", "ba"], ignoreOrder: true);
    }

    [Fact]
    public void Channels_loops_and_streams_run_and_replay() => FaultSearch.Run(Alone(program => Task.Run(async () =>
    {
        var keys = Channel.CreateBounded<int>(1);
        var writing = Parallel.ForEachAsync(keys.Reader.ReadAllAsync(), async (key, token) =>
        {
            await Task.Yield();
            await program.Store.PutAsync($"{key}", "value", token);
        });
        var materializer = program.CreateActorSystem().Materializer();
        foreach (var key in await Source.From(Enumerable.Range(0, 20)).RunWith(Sink.Seq<int>(), materializer))
            await keys.Writer.WriteAsync(key);
        keys.Writer.Complete();
        await writing;
        (await program.Store.RangeAsync(Stores.StoreRange.All)).Entries.Count.ShouldBe(20);
    })), Quick with { Seeds = 3 });

    [Fact]
    public async Task The_test_can_tell_an_actor_from_any_thread()
    {
        var cluster = new SimulatedCluster(nodes: 1, seed: 1);
        var actor = cluster.Run(async program => program.CreateActorSystem().ActorOf(Props.Create<Failing>()));
        cluster.RunFor(TimeSpan.FromSeconds(1));

        await Task.Factory.StartNew(() => actor.Tell(1), default, TaskCreationOptions.LongRunning, TaskScheduler.Default);
        cluster.RunFor(TimeSpan.FromSeconds(1));

        cluster.Warnings.ShouldHaveSingleItem().ShouldContain("no number");
    }

    public sealed class Failing : ReceiveActor
    {
        public Failing() => ReceiveAny(_ => throw new FormatException("no number"));
    }
}
