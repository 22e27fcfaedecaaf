using System.Net;

namespace ActorQuorum.Remoting.Sockets;

/// <summary>
/// Tracks inbound connections that have not completed their handshake. Above the limit, evicts the oldest connection of the host that
/// has the most, so that a host flooding the port cannot lock out other hosts. Even members on the flooding host can still connect,
/// because their handshake takes only milliseconds.
/// </summary>
internal sealed class PendingConnections(int limit)
{
    private readonly Lock _gate = new();
    private readonly List<PendingConnection> _oldestFirst = [];

    /// <summary>Adds a connection. If it is evicted later, <paramref name="handshake"/> is cancelled.</summary>
    public PendingConnection Add(IPAddress from, CancellationTokenSource handshake)
    {
        var added = new PendingConnection(GetHostKey(from), handshake);
        PendingConnection? evicted = null;
        lock (_gate)
        {
            _oldestFirst.Add(added);
            if (_oldestFirst.Count > limit)
            {
                evicted = _oldestFirst.GroupBy(connection => connection.Host).MaxBy(host => host.Count())!.First();
                _oldestFirst.Remove(evicted);
            }
        }

        if (evicted is not null) _ = CancelAsync(evicted.Handshake);
        return added;
    }

    public void Remove(PendingConnection connection)
    {
        lock (_gate) _oldestFirst.Remove(connection);
    }

    /// <summary>
    /// Returns a key that identifies a host. An IPv6 host can use any address in its /64 network, so only that prefix counts.
    /// </summary>
    private static ulong GetHostKey(IPAddress from)
    {
        var address = from.MapToIPv6();
        return BitConverter.ToUInt64(address.GetAddressBytes(), address.IsIPv4MappedToIPv6 ? sizeof(ulong) : 0);
    }

    private static async Task CancelAsync(CancellationTokenSource handshake)
    {
        try
        {
            await handshake.CancelAsync().ConfigureAwait(false);
        }
        catch (ObjectDisposedException)
        {
            // The handshake finished in the meantime and disposed the source.
        }
    }
}

internal sealed record PendingConnection(ulong Host, CancellationTokenSource Handshake);
