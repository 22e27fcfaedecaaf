using System.Threading.Channels;
using ActorQuorum.Copies;
using ActorQuorum.Locks;
using ActorQuorum.Stores;
using ActorQuorum.TestKit;
using ActorQuorum.TestKit.Cluster;
using Akka.Actor;
using Akka.Event;

namespace ActorQuorum.Api.Tests.Partitions;

public sealed class ProgramTests : global::Akka.TestKit.Xunit2.TestKit
{
    private static readonly TimeSpan s_second = TimeSpan.FromSeconds(1);
    private readonly SimulatedCluster _cluster = new(nodes: 3, seed: 1);

    [Fact]
    public void The_whole_store_works() => _cluster.Run(async program =>
    {
        var store = program.Store;
        var range = StoreRange.StartingWith("k");
        await using var copy = new LocalCopy(store, range);
        await copy.LoadAsync();
        await using var watch = store.WatchAsync(range).GetAsyncEnumerator();
        var firstChange = watch.MoveNextAsync();
        var lease = await program.Leases.GrantAsync(2 * s_second);
        var revision = await store.PutAsync("k1", "1", lease);
        (await store.WithIdempotencyKey("once").CompareAndSetAsync("k2", 0, "2")).IsCommitted.ShouldBeTrue();
        (await store.ReadAllAsync(range).CountAsync()).ShouldBe(2);
        (await firstChange).ShouldBeTrue();
        watch.Current.Revision.ShouldBe(revision);
        using var timeout = new CancellationTokenSource(30 * s_second, program.Time);
        (await copy.FollowAsync(timeout.Token).FirstAsync(state => state.Revision == revision + 2)).Entries.Count.ShouldBe(1);
    });

    [Fact]
    public void Ordinary_async_code_stays_in_the_simulation()
    {
        _cluster.Run(async program =>
        {
            await Task.Yield();
            var channel = Channel.CreateUnbounded<int>();
            var reading = ReadAsync(channel);
            using var timer = new PeriodicTimer(s_second, program.Time);
            await timer.WaitForNextTickAsync();
            await Task.WhenAll(LibraryAsync(program, "a"), LibraryAsync(program, "b"));
            channel.Writer.TryWrite(7);
            return await reading;
        }).ShouldBe(7);

        static async Task<int> ReadAsync(Channel<int> channel) => await channel.Reader.ReadAsync();
    }

    [Fact]
    public void Work_for_the_thread_pool_stays_in_the_simulation() => _cluster.Run(async program =>
    {
        var thread = Environment.CurrentManagedThreadId;
        (await Task.Run(() => Environment.CurrentManagedThreadId)).ShouldBe(thread);
        await program.Store.PutAsync("key", "value").ContinueWith(_ => program.Store.GetAsync("key"), TaskScheduler.Default).Unwrap();

        using var timeout = new CancellationTokenSource(s_second, program.Time);
        var cancelled = Task.Delay(Timeout.InfiniteTimeSpan, program.Time, timeout.Token);
        await Task.WhenAny(cancelled).WaitAsync(1.1 * s_second, program.Time);

        using var semaphore = new SemaphoreSlim(0);
        using var timer = program.Time.CreateTimer(_ => semaphore.Release(), null, s_second, Timeout.InfiniteTimeSpan);
        await semaphore.WaitAsync().WaitAsync(1.1 * s_second, program.Time).ConfigureAwait(false);

        var system = program.CreateActorSystem();
        var echo = system.ActorOf(Props.Create<global::Akka.TestKit.TestActors.SimpleEchoActor>());
        (await echo.Ask<string>("hello")).ShouldBe("hello");
        await system.Terminate();
        Environment.CurrentManagedThreadId.ShouldBe(thread);
    });

    [Fact]
    public void The_copy_of_an_isolated_program_is_stale()
    {
        var reader = _cluster.StartProgram("reader");
        var copy = reader.Run(async program => new LocalCopy(program.Store, StoreRange.All));
        _cluster.RunUntil(() => copy.Current.IsCurrent, "the copy is read");
        _cluster.Isolate(reader);
        _cluster.RunFor(5 * s_second);
        copy.Current.IsCurrent.ShouldBeFalse();
        _cluster.Heal();
        _cluster.RunUntil(() => copy.Current.IsCurrent, "the copy is read again");
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void No_exception_is_lost(bool isTimer)
    {
        if (isTimer) _cluster.StartProgram("job", own => own.Time.CreateTimer(async _ => await FailAsync(own), null, s_second, s_second));
        else _cluster.StartProgram("job", own => FailAsync(own));
        Should.Throw<SimulationFailedException>(() => _cluster.RunFor(10 * s_second)).InnerException.ShouldBeOfType<FormatException>();

        static async ValueTask FailAsync(ProgramContext program)
        {
            await program.Store.GetAsync("key");
            throw new FormatException();
        }
    }

    [Theory]
    [InlineData("isolate")]
    [InlineData("partition")]
    [InlineData("pause")]
    [InlineData("crash")]
    public void A_holder_that_cannot_renew_is_replaced(string fault)
    {
        var holder = _cluster.StartProgram("holder");
        var held = holder.Run(program => new QuorumLocks(program.Store, new() { TimeToLive = 3 * s_second }).AcquireAsync("job"));
        var lost = held.Lost;
        _cluster.Run(program => program.Locks.TryAcquireAsync("job", 20 * s_second)).ShouldBeNull();

        if (fault == "isolate") _cluster.Isolate(holder);
        if (fault == "partition") _cluster.Partition(["holder"], ["n1", "n2", "n3"]);
        if (fault == "pause") _cluster.Pause(holder, 30 * s_second);
        if (fault == "crash") _cluster.Crash(holder);

        _cluster.Run(program => program.Locks.AcquireAsync("job"), withinSeconds: 5).FencingToken.ShouldBeGreaterThan(held.FencingToken);
        lost.IsCancellationRequested.ShouldBe(fault is "isolate" or "partition");
        held.IsHeld.ShouldBeFalse();
        _cluster.RunFor(30 * s_second);
    }

    [Theory]
    [Trait("Length", "medium")]
    [InlineData(true)]
    [InlineData(false)]
    public void A_program_keeps_its_lock_and_its_reads_through_a_failover(bool isPaused) =>
        SimulatedCluster.TrySeeds(12, seed => new(nodes: 3, seed), cluster =>
        {
            var leader = cluster.RunUntilLeader();
            var held = cluster.Run(program => program.Locks.AcquireAsync("job"));
            if (isPaused) cluster.Pause(leader, 60 * s_second);
            else cluster.Isolate(leader);
            cluster.Run(program => program.Store.GetAsync("key"), withinSeconds: 5);
            cluster.RunFor(12 * s_second);

            // A new client first waits for its probe of the paused node.
            cluster.StartProgram("late").Run(program => program.Store.PutAsync("key", "value"), withinSeconds: 2);
            held.IsHeld.ShouldBeTrue();
        });

    [Fact]
    public void A_restart_runs_the_main_function_again_behind_the_same_cut()
    {
        var starts = 0;
        var worker = _cluster.StartProgram("worker", _ => starts++);
        _cluster.RunUntilLeader();
        _cluster.Isolate(worker);
        _cluster.Crash(worker);
        _cluster.Restart(worker);
        Should.Throw<QuorumException>(() => worker.Run(program => program.Store.GetAsync("key")));
        starts.ShouldBe(2);
        _cluster.Heal();
        worker.Run(program => program.Store.GetAsync("key")).ShouldBeNull();
    }

    [Fact]
    public void Actors_use_the_store_and_pause_with_their_program()
    {
        var worker = StartWriter(_cluster);
        _cluster.RunFor(s_second / 2);
        _cluster.Pause(worker, 10 * s_second);
        _cluster.RunFor(9 * s_second);
        HasMessages.ShouldBeFalse();
        _cluster.LogTo(Sys);
        EventFilter.Info("read value").ExpectOne(() => _cluster.RunFor(5 * s_second));
        ExpectMsg("value");
    }

    [Fact]
    public void The_same_seed_gives_the_same_run()
    {
        Run(7).ShouldBe(Run(7));
        Run(7).ShouldNotBe(Run(8));

        ulong Run(ulong seed)
        {
            var cluster = new SimulatedCluster(nodes: 3, seed);
            StartWriter(cluster);
            cluster.StartProgram("other", program => LibraryAsync(program, "a"));
            cluster.RunFor(5 * s_second);
            return cluster.TraceHash;
        }
    }

    [Fact]
    public async Task The_test_can_continue_on_another_thread()
    {
        _cluster.Run(program => program.Store.PutAsync("key", "value"));
        var read = await Task.Factory.StartNew(
            () => _cluster.Run(program => program.Store.GetAsync("key")), default, TaskCreationOptions.LongRunning, TaskScheduler.Default);
        read.ShouldNotBeNull();
    }

    [Fact]
    public void An_exception_of_a_program_fails_the_run()
    {
        _cluster.StartProgram("worker", async program =>
        {
            await program.Store.PutAsync("key", "value");
            program.Log("stored");
            throw new FormatException("no number");
        });
        var failure = Should.Throw<SimulationFailedException>(() => _cluster.RunFor(10 * s_second));
        failure.InnerException.ShouldBeOfType<FormatException>();
        failure.Message.ShouldMatch("(?s)seed 1, .*worker failed: no number.*worker: stored.*Replay");
    }

    [Fact]
    public void Another_thread_fails_the_run()
    {
        _cluster.StartProgram("worker", _ =>
        {
            var thread = new Thread(() => { });
            thread.Start();
            thread.Join();
        });
        Should.Throw<SimulationFailedException>(() => _cluster.RunFor(s_second)).Message.ShouldContain("another thread");
    }

    [Fact]
    public void Calls_that_would_hang_are_refused()
    {
        var leaked = _cluster.Run(program => Task.FromResult(program.Store));
        leaked.GetAsync("key").Exception!.InnerException!.Message.ShouldContain("Run");
        _cluster.StartProgram("disposer", program => program.Locks.Dispose());
        Should.Throw<SimulationFailedException>(() => _cluster.RunFor(s_second)).Message.ShouldContain("await using");
        _cluster.StartProgram("runner", _ => _cluster.RunFor(s_second));
        Should.Throw<SimulationFailedException>(() => _cluster.RunFor(s_second)).Message.ShouldContain("only the test");
    }

    [Theory]
    [InlineData("n1")]
    [InlineData("")]
    [InlineData("a_b")]
    public void A_program_needs_a_free_and_plain_name(string name) => Should.Throw<ArgumentException>(() => _cluster.StartProgram(name));

    private static async Task LibraryAsync(ProgramContext program, string key)
    {
        var held = await program.Locks.AcquireAsync("library").ConfigureAwait(false);
        await Task.Delay(s_second, program.Time).ConfigureAwait(false);
        await program.Store.PutAsync(key, "value").ConfigureAwait(false);
        await held.DisposeAsync().ConfigureAwait(false);
    }

    private SimulatedProgram StartWriter(SimulatedCluster cluster) =>
        cluster.StartProgram("worker", program => program.CreateActorSystem().ActorOf(Props.Create<Writer>(program, TestActor)));

    public sealed class Writer : ReceiveActor, IWithTimers
    {
        public Writer(ProgramContext program, IActorRef probe)
        {
            Receive<string>(_ => program.Locks.AcquireAsync("writer").PipeTo(Self));
            Receive<QuorumLock>(_ => program.Store.PutAsync("key", "value").PipeTo(Self));
            ReceiveAsync<long>(async _ =>
            {
                var entry = await program.Store.GetAsync("key");
                Context.GetLogger().Info("read {0}", entry!.Value);
                probe.Tell(entry.Value.ToString(), Self);
            });
        }

        public ITimerScheduler Timers { get; set; } = null!;

        protected override void PreStart() => Timers.StartSingleTimer("start", "start", s_second);
    }
}
