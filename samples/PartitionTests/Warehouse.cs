namespace PartitionTests;

/// <summary>A database outside the cluster. It refuses a write with a lower fencing token than the highest that it has seen.</summary>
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
