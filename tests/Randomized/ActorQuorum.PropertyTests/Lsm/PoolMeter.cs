using System.Diagnostics.Tracing;
using ActorQuorum.Platform;

namespace ActorQuorum.PropertyTests.Lsm;

/// <summary>Counts the pooled bytes that one thread holds. An open cursor has a buffer for each of its blocks.</summary>
internal sealed class PoolMeter : EventListener
{
    private static readonly Lock s_gate = new();

    private readonly int _thread = Environment.CurrentManagedThreadId;

    public long HeldBytes { get; private set; }

    /// <summary>Runs work that must return all its buffers.</summary>
    public static void Run(Action<PoolMeter> work)
    {
        // All listeners share the switch of the source.
        lock (s_gate)
        {
            using var meter = new PoolMeter();
            var probe = BufferPool.Rent(1);
            meter.HeldBytes.ShouldBePositive("the runtime does not report its pools");
            BufferPool.Return(probe);
            work(meter);
            meter.HeldBytes.ShouldBe(0);
        }
    }

    protected override void OnEventSourceCreated(EventSource eventSource)
    {
        if (eventSource.Name == "System.Buffers.ArrayPoolEventSource") EnableEvents(eventSource, EventLevel.Verbose);
    }

    protected override void OnEventWritten(EventWrittenEventArgs eventData)
    {
        if (Environment.CurrentManagedThreadId != _thread) return;
        if (eventData.EventName == "BufferRented") HeldBytes += (int)eventData.Payload![1]!;
        if (eventData.EventName == "BufferReturned") HeldBytes -= (int)eventData.Payload![1]!;
    }
}
