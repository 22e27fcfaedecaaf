using System.Buffers;
using System.Collections.Concurrent;

namespace ActorQuorum.Server.Buffers;

/// <summary>A bounded, process-wide pool of equally sized buffers, from which each <see cref="ConnectionMemory"/> rents.</summary>
/// <param name="blocks">The size of a buffer, in units of <see cref="ConnectionMemory.BlockBytes"/>.</param>
/// <param name="keptBytes">The target total size of the idle buffers that the pool retains.</param>
/// <param name="minKept">The lower bound of the pool's capacity, in buffers.</param>
/// <param name="maxKept">The upper bound of the pool's capacity, in buffers.</param>
internal sealed class BlockPool(int blocks, long keptBytes, int minKept, int maxKept)
{
    private readonly ConcurrentQueue<Block> _free = [];
    private readonly long _maxFree = Math.Clamp(keptBytes / blocks / ConnectionMemory.BlockBytes, minKept, maxKept);
    private int _freeCount;

    public int BlocksPerBuffer => blocks;

    public IMemoryOwner<byte> Rent(ConnectionMemory owner)
    {
        if (_free.TryDequeue(out var block)) Interlocked.Decrement(ref _freeCount);
        else block = new(this);
        block.Owner = owner;
        return block;
    }

    private void Keep(Block block)
    {
        if (Volatile.Read(ref _freeCount) >= _maxFree) return;
        Interlocked.Increment(ref _freeCount);
        _free.Enqueue(block);
    }

    private sealed class Block(BlockPool pool) : IMemoryOwner<byte>
    {
        public ConnectionMemory? Owner { get; set; }

        public Memory<byte> Memory { get; } = new byte[pool.BlocksPerBuffer * ConnectionMemory.BlockBytes];

        public void Dispose()
        {
            if (Owner is not { } owner) return;
            Owner = null;
            owner.OnReturned(pool.BlocksPerBuffer);
            pool.Keep(this);
        }
    }
}
