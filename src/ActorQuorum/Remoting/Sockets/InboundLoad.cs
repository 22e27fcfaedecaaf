using Akka.Actor.Setup;

namespace ActorQuorum.Remoting.Sockets;

/// <summary>
/// Counts the peer messages queued in an actor system's mailboxes. The transport stops reading while there are too many,
/// because Akka's transports have no backpressure of their own.
/// </summary>
internal sealed class InboundLoad(int messageLimit, long byteLimit) : Setup
{
    private readonly Lock _gate = new();
    private TaskCompletionSource? _capacityAvailable;
    private long _messages;
    private long _bytes;

    public long Messages => Volatile.Read(ref _messages);

    public long Bytes => Volatile.Read(ref _bytes);

    public bool IsFull => Messages >= messageLimit || Bytes >= byteLimit;

    public void Add(int sizeBytes)
    {
        Interlocked.Increment(ref _messages);
        Interlocked.Add(ref _bytes, sizeBytes);
    }

    public void Remove(int sizeBytes)
    {
        Interlocked.Decrement(ref _messages);
        Interlocked.Add(ref _bytes, -sizeBytes);
        if (Volatile.Read(ref _capacityAvailable) is not null && IsBelowLowWatermark) Release();
    }

    /// <summary>
    /// Completes immediately if no limit is reached. Otherwise, waits until both counts have dropped to half their limits.
    /// </summary>
    public Task WaitForCapacityAsync()
    {
        if (!IsFull) return Task.CompletedTask;
        Task capacityAvailable;
        lock (_gate)
        {
            _capacityAvailable ??= new(TaskCreationOptions.RunContinuationsAsynchronously);
            capacityAvailable = _capacityAvailable.Task;
        }

        // Check again, because the last message may have been dequeued before _capacityAvailable was set.
        Interlocked.MemoryBarrier();
        if (IsBelowLowWatermark) Release();
        return capacityAvailable;
    }

    private bool IsBelowLowWatermark => Messages <= messageLimit / 2 && Bytes <= byteLimit / 2;

    private void Release()
    {
        lock (_gate)
        {
            _capacityAvailable?.TrySetResult();
            _capacityAvailable = null;
        }
    }
}
