using System.Buffers;
using ActorQuorum.Platform;
using ActorQuorum.Server.Calls;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Http;

namespace ActorQuorum.Server.Buffers;

/// <summary>
/// The memory pool that Kestrel uses for the streams of one connection, which charges every buffer to the shared
/// <see cref="ConnectionBudget"/>. Accounting happens here because Kestrel keeps unread requests and unsent responses in these buffers,
/// even after a call has ended.
/// </summary>
/// <param name="connectionBudget">The budget that all connections share.</param>
/// <param name="abort">
/// Closes the connection when it is evicted. It receives the size of the connection's buffers, and runs on the thread pool.
/// </param>
internal sealed class ConnectionMemory(ConnectionBudget connectionBudget, Action<long> abort) : MemoryPool<byte>, IMemoryPoolFeature
{
    public const int BlockBytes = 4 << 10;
    public const string EvictionReason = "The connection holds memory that other connections need.";

    /// <summary>Blocks are charged in groups of this size. The first group is included in the connection's fixed cost.</summary>
    public const int StepBlocks = 4;

    /// <summary>
    /// The charge per group. Each block is charged three times its size, because it can also keep an HTTP/2 stream of 7 KiB alive.
    /// </summary>
    private const int StepBytes = 3 * StepBlocks * BlockBytes;

    /// <summary>The sentinel value of <see cref="_chargedBytes"/> after the connection has closed.</summary>
    private const long Closed = -1;

    /// <summary>A connection counts as fast if it has transferred this many blocks within a second.</summary>
    private const int FastBlocks = (4 << 20) / BlockBytes;

    /// <summary>A connection that buffers more than this gets only small blocks, however fast it is.</summary>
    private const int MaxFastBytes = 4 << 20;

    private static readonly TimeSpan s_ratePeriod = TimeSpan.FromSeconds(1);
    private static readonly BlockPool s_small = new(blocks: 1, HeapBudget.Process.TotalBytes / 128, minKept: 256, maxKept: 8192);
    private static readonly BlockPool s_large =
        new(SlowClientGuard.LargeBlockBytes / BlockBytes, HeapBudget.Process.TotalBytes / 512, minKept: 1, maxKept: 128);

    private readonly Lock _closing = new();
    private int _blocks;
    private long _chargedBytes;

    /// <summary>The charge at the time of the eviction, until the connection has ended.</summary>
    private long _evictedBytes;
    private volatile bool _isEvicted;
    private long _progressAt;

    // These three fields are not synchronized, because they only feed a heuristic.
    private long _periodStart;
    private int _periodBlocks;
    private long _fastAt;

    public override int MaxBufferSize => SlowClientGuard.LargeBlockBytes;

    public ConnectionBudget Budget => connectionBudget;

    public bool IsEvicted => _isEvicted;

    public long ChargedBytes => Math.Max(0, Volatile.Read(ref _chargedBytes));

    /// <summary>Whether the connection holds buffers and has not returned any for the grace period.</summary>
    public bool IsStalled =>
        ChargedBytes > 0 && connectionBudget.Time.GetElapsedTime(Volatile.Read(ref _progressAt)) >= StalledClientTracker.Grace;

    /// <inheritdoc cref="ClientCall.IsFast"/>
    /// <summary>
    /// Whether the connection may use large blocks, because it has recently transferred data quickly, buffers little, and the budget is
    /// mostly free.
    /// </summary>
    public bool IsFast =>
        _fastAt != 0 && connectionBudget.Time.GetElapsedTime(_fastAt) < s_ratePeriod && ChargedBytes <= MaxFastBytes
        && connectionBudget.Budget.ReservedBytes + MaxFastBytes < connectionBudget.Budget.LimitBytes / 4;

    MemoryPool<byte> IMemoryPoolFeature.MemoryPool => this;

    /// <summary>
    /// Exempts buffers from this connection's charge until the result is disposed, because the call has already reserved them in another
    /// budget.
    /// </summary>
    /// <returns>Null if the connection belongs to the application's own Kestrel.</returns>
    public static IDisposable? Exempt(HttpContext call, long sizeBytes)
    {
        if (call.Features.Get<IMemoryPoolFeature>() is not ConnectionMemory memory) return null;
        var blocks = (int)(sizeBytes / BlockBytes);
        memory.AdjustBlocks(-blocks);
        return new Exemption(memory, blocks);
    }

    public override IMemoryOwner<byte> Rent(int minBufferSize = -1)
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThan(minBufferSize, MaxBufferSize);
        var pool = minBufferSize <= BlockBytes ? s_small : s_large;
        AdjustBlocks(pool.BlocksPerBuffer);
        return pool.Rent(this);
    }

    public void OnReturned(int blocks)
    {
        AdjustBlocks(-blocks);
        _periodBlocks += blocks;
        if (_periodBlocks < FastBlocks) return;
        var now = connectionBudget.Time.GetTimestamp();
        if (_periodStart != 0 && connectionBudget.Time.GetElapsedTime(_periodStart, now) < s_ratePeriod) _fastAt = now;
        _periodStart = now;
        _periodBlocks = 0;
    }

    /// <summary>Closes the connection and returns its memory to the budget.</summary>
    public void Evict()
    {
        using var held = _closing.EnterScope();
        var chargedBytes = Release();
        if (chargedBytes == Closed) return;
        _isEvicted = true;
        _evictedBytes = chargedBytes;
        connectionBudget.AdjustEvictedBytes(chargedBytes);
        ThreadPool.UnsafeQueueUserWorkItem(abort, chargedBytes, preferLocal: false);
    }

    protected override void Dispose(bool disposing)
    {
        using var held = _closing.EnterScope();
        Release();
        connectionBudget.AdjustEvictedBytes(-_evictedBytes);
        _evictedBytes = 0;
    }

    private long Release()
    {
        var chargedBytes = Interlocked.Exchange(ref _chargedBytes, Closed);
        if (chargedBytes != Closed) connectionBudget.Remove(this, chargedBytes);
        return chargedBytes;
    }

    /// <summary>
    /// Updates the number of rented blocks and adjusts the charge without a lock. Evicts this connection if the budget cannot cover it.
    /// </summary>
    private void AdjustBlocks(int addedBlocks)
    {
        Interlocked.Add(ref _blocks, addedBlocks);
        if (addedBlocks < 0 && ChargedBytes > 0) Volatile.Write(ref _progressAt, connectionBudget.Time.GetTimestamp());
        while (Volatile.Read(ref _chargedBytes) is not Closed and var charged)
        {
            var needed = (long)Math.Max(0, Volatile.Read(ref _blocks) - 1) / StepBlocks * StepBytes;
            if (needed == charged) return;
            if (charged == 0) Volatile.Write(ref _progressAt, connectionBudget.Time.GetTimestamp());
            if (needed > charged && !connectionBudget.TryReserve(needed - charged))
            {
                Evict();
                return;
            }

            var isUpdated = Interlocked.CompareExchange(ref _chargedBytes, needed, charged) == charged;
            // Return the difference to the budget in two cases: a decrease was stored, or an increase was reserved above but another thread
            // changed the charge first.
            if (isUpdated == needed < charged) connectionBudget.Budget.Return(Math.Abs(needed - charged));
        }
    }

    private sealed class Exemption(ConnectionMemory memory, int blocks) : IDisposable
    {
        private int _blocks = blocks;

        public void Dispose() => memory.AdjustBlocks(Interlocked.Exchange(ref _blocks, 0));
    }
}
