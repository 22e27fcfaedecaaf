namespace PartitionTests;

/// <summary>A fake external database that rejects a write whose fencing token is lower than the highest token it has seen.</summary>
internal sealed class Warehouse
{
    private long _highestToken;

    public int Stock { get; private set; }

    public int Read(long? token = null)
    {
        _highestToken = Math.Max(_highestToken, token ?? 0);
        return Stock;
    }

    public bool TryWrite(int stock, long? token = null)
    {
        if (token < _highestToken) return false;
        Stock = stock;
        return true;
    }
}
