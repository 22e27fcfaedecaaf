using ActorQuorum.Configuration;
using ActorQuorum.Node.Instances;
using ActorQuorum.Requests;
using ActorQuorum.RoleScripting;
using Akka.Actor;
using Microsoft.Extensions.Logging.Abstractions;

namespace ActorQuorum.Tests.Node.Instances;

public sealed class RaftInstanceTests
{
    /// <summary>A running timer would keep the whole node and its log in memory.</summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task The_clock_stops_with_the_node(bool fails)
    {
        var options = new NodeOptions
        {
            Name = "n1", ClusterName = "clock", Members = [new("n1", Loopback.FreeAddress(), Loopback.FreeAddress())],
            Storage = StorageKind.Memory, DataDirectory = "",
        };
        var time = new CountingTimeProvider();
        var roles = RoleScripts.Create(options.Roles, options.Name, options.ClusterName, time, NullLogger.Instance);
        var node = await RaftInstance.StartAsync(
            new(options, NullLoggerFactory.Instance, new(), roles) { Time = time },
            () => { }, () => { }, () => { }, isRestart: false, CancellationToken.None);
        time.PeriodicTimers.ShouldBe(1);

        if (fails)
        {
            node.Actors.Host.Node.Tell(new object());
            await Should.ThrowAsync<InvalidOperationException>(() => node.Completion.InTime());
        }

        await node.ShutDownAsync(ShutdownReason.Stop).InTime();
        time.PeriodicTimers.ShouldBe(0);
    }

    /// <summary>The system clock, extended to count active periodic timers.</summary>
    private sealed class CountingTimeProvider : TimeProvider
    {
        private int _periodic;

        public int PeriodicTimers => Volatile.Read(ref _periodic);

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
        {
            var timer = base.CreateTimer(callback, state, dueTime, period);
            if (period == Timeout.InfiniteTimeSpan) return timer;
            Interlocked.Increment(ref _periodic);
            return new CountedTimer(timer, () => Interlocked.Decrement(ref _periodic));
        }
    }

    private sealed class CountedTimer(ITimer timer, Action disposed) : ITimer
    {
        private Action? _disposed = disposed;

        public bool Change(TimeSpan dueTime, TimeSpan period) => timer.Change(dueTime, period);

        public void Dispose()
        {
            Interlocked.Exchange(ref _disposed, null)?.Invoke();
            timer.Dispose();
        }

        public ValueTask DisposeAsync()
        {
            Dispose();
            return ValueTask.CompletedTask;
        }
    }
}
