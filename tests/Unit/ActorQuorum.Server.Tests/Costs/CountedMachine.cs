using ActorQuorum.Configuration;
using ActorQuorum.Hosting;
using ActorQuorum.Platform;
using ActorQuorum.Platform.LocalFiles;
using ActorQuorum.Platform.Threads;
using ActorQuorum.Remoting;
using Akka.Actor;
using Akka.Configuration;
using Akka.Dispatch;
using Akka.Dispatch.MessageQueues;
using Akka.Event;

namespace ActorQuorum.Server.Tests.Costs;

/// <summary>
/// Runs real nodes so that their work does not depend on timing, and counts it at the mailboxes, the transport, the files and the
/// collector. The thread pool has one thread, which runs the servers, the actors and the disk jobs in the order of its queue. Peers are
/// connected in memory. The clock stops after the election, so there are no ticks or heartbeats. This takes over the whole process.
/// </summary>
internal static class CountedMachine
{
    private static readonly List<CountingFiles> s_disks = [];
    private static long s_actorMessages;
    private static long s_peerMessages;
    private static long s_peerBytes;

    public static ManualTime Time { get; } = new();

    public static QuorumNode[] StartCluster(int count, string directory, StorageOptions storage)
    {
        var mailboxes = AkkaDefaults.Settings.GetValue("akka.actorquorum").GetObject().Items.Keys
            .Select(dispatcher => $"akka.actorquorum.{dispatcher}.mailbox-type = \"{typeof(CountingMailbox).AssemblyQualifiedName}\"");

        // Akka.Remote reads the system clock for these two settings.
        var akka = ConfigurationFactory.ParseString($"""
            akka.remote.retry-gate-closed-for = 0s
            akka.remote.transport-failure-detector.acceptable-heartbeat-pause = 1d
            akka.scheduler.implementation = "{typeof(ManualScheduler).AssemblyQualifiedName}"
            {string.Join('\n', mailboxes)}
            """).WithFallback(LocalNodes.NetworkSettings($"costs{count}", typeof(CountingTransport)));
        return [.. LocalNodes.Options(count, directory).Select((options, i) =>
        {
            var files = new CountingFiles(new LocalFileSystem(), suffix: "") { SkipsFlushes = true };
            s_disks.Add(files);

            // Only the first node campaigns.
            options = options with { Akka = akka, Log = storage, Election = i == 0 ? new() : new() { Timeout = TimeSpan.FromHours(1) } };
            return QuorumNode.StartAsync(options, node => node.Machine = (Time, files, () => new PooledDisk())).GetAwaiter().GetResult();
        })];
    }

    /// <summary>Call this after the last cluster has started, because a start needs several threads.</summary>
    public static void ElectAndStopClock(params QuorumNode[][] clusters)
    {
        LimitThreads(1);
        var nodes = clusters.SelectMany(cluster => cluster).ToList();
        while (!nodes.TrueForAll(node => node.Status is { CanVote: true, FeatureLevel: FeatureLevel.Current })) Tick();

        // Lets the leaders finish their first background tasks.
        for (var i = 0; i < 400; i++) Tick();
        clusters.ShouldAllBe(cluster => cluster[0].IsLeader);

        static void Tick() => RunUntilIdle(() => Time.Advance(TimeSpan.FromMilliseconds(25)));
    }

    public static void LimitThreads(int count) => (ThreadPool.SetMinThreads(1, 1) && ThreadPool.SetMaxThreads(count, 1)).ShouldBeTrue();

    /// <summary>Runs an action on the pool's thread, and waits until the pool has no more work.</summary>
    public static void RunUntilIdle(Action? action = null)
    {
        using var wait = new IdleWait(action);
        ThreadPool.UnsafeQueueUserWorkItem(wait, preferLocal: false);
        wait.WaitOne();
    }

    /// <summary>Returns the bytes that other threads allocate, the actor messages, peer messages, peer bytes, writes and flushes.</summary>
    public static long[] Count(Action action)
    {
        var before = Read();
        action();
        return [.. Read().Zip(before, (end, start) => end - start)];

        static long[] Read() =>
        [
            GC.GetTotalAllocatedBytes(precise: true) - GC.GetAllocatedBytesForCurrentThread(), s_actorMessages, s_peerMessages, s_peerBytes,
            s_disks.Sum(disk => disk.Writes), s_disks.Sum(disk => disk.Flushes),
        ];
    }

    private sealed class IdleWait(Action? first) : EventWaitHandle(false, EventResetMode.ManualReset), IThreadPoolWorkItem
    {
        public void Execute()
        {
            first?.Invoke();
            first = null;
            if (ThreadPool.PendingWorkItemCount > 0) ThreadPool.UnsafeQueueUserWorkItem(this, preferLocal: false);
            else Set();
        }
    }

    private sealed class PooledDisk : IDiskThread, IThreadPoolWorkItem
    {
        private (Action Write, Action Flush, Action Done) _job;

        public void Run(Action write, Action flush, Action done)
        {
            _job = (write, flush, done);
            ThreadPool.UnsafeQueueUserWorkItem(this, preferLocal: false);
        }

        public void Execute()
        {
            var (write, flush, done) = _job;
            _job = default;
            write();
            flush();
            done();
        }
    }

    private sealed class CountingMailbox(Settings settings, Config config)
        : MailboxType(settings, config), IProducesMessageQueue<CountingQueue>
    {
        private readonly ActorMailbox _inner = new(settings, config);

        public override IMessageQueue Create(IActorRef owner, ActorSystem system) => new CountingQueue(_inner.Create(owner, system));
    }

    private sealed class CountingQueue(IMessageQueue inner) : IMessageQueue, IUnboundedMessageQueueSemantics
    {
        public bool HasMessages => inner.HasMessages;

        public int Count => inner.Count;

        public void Enqueue(IActorRef receiver, Envelope envelope)
        {
            s_actorMessages++;
            inner.Enqueue(receiver, envelope);
        }

        public bool TryDequeue(out Envelope envelope) => inner.TryDequeue(out envelope);

        public void CleanUp(IActorRef owner, IMessageQueue deadletters) => inner.CleanUp(owner, deadletters);
    }

    private sealed class CountingTransport(ActorSystem system, Config config) : InMemoryTransport(system, config)
    {
        protected override void OnSent(int sizeBytes)
        {
            s_peerMessages++;
            s_peerBytes += sizeBytes;
        }
    }

    /// <summary>Runs Akka's timers on <see cref="Time"/>.</summary>
    private sealed class ManualScheduler(Config settings, ILoggingAdapter log)
        : SchedulerBase(settings, log), IDateTimeOffsetNowTimeProvider
    {
        public override TimeSpan MonotonicClock => new(Time.GetTimestamp());

        public override TimeSpan HighResMonotonicClock => MonotonicClock;

        protected override DateTimeOffset TimeNow => Time.GetUtcNow();

        protected override void InternalScheduleTellOnce(
            TimeSpan delay, ICanTell receiver, object message, IActorRef sender, ICancelable cancelable) =>
            InternalScheduleOnce(delay, () => receiver.Tell(message, sender), cancelable);

        protected override void InternalScheduleTellRepeatedly(
            TimeSpan initialDelay, TimeSpan interval, ICanTell receiver, object message, IActorRef sender, ICancelable cancelable) =>
            InternalScheduleRepeatedly(initialDelay, interval, () => receiver.Tell(message, sender), cancelable);

        protected override void InternalScheduleOnce(TimeSpan delay, Action action, ICancelable cancelable) =>
            InternalScheduleRepeatedly(delay, Timeout.InfiniteTimeSpan, action, cancelable);

        protected override void InternalScheduleOnce(TimeSpan delay, IRunnable action, ICancelable cancelable) =>
            InternalScheduleOnce(delay, action.Run, cancelable);

        protected override void InternalScheduleRepeatedly(
            TimeSpan initialDelay, TimeSpan interval, IRunnable action, ICancelable cancelable) =>
            InternalScheduleRepeatedly(initialDelay, interval, action.Run, cancelable);

        protected override void InternalScheduleRepeatedly(TimeSpan initialDelay, TimeSpan interval, Action action, ICancelable cancelable)
        {
            var timer = Time.CreateTimer(_ => action(), null, initialDelay, interval);
            cancelable?.Token.Register(timer.Dispose);
        }
    }
}
