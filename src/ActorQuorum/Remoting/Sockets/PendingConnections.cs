using System.Net;

namespace ActorQuorum.Remoting.Sockets;

/// <summary>
/// Tracks inbound connections that have not completed their handshake. Above the limit, the host with the most pending connections
/// loses its oldest one, so a host that floods the port cannot lock out members on other hosts. Even members on the flooding
/// host can still connect, because their handshake takes only milliseconds.
/// </summary>
internal sealed class PendingConnections(int limit)
{
    private readonly Lock _gate = new();
    private readonly List<PendingConnection> _oldestFirst = [];

    /// <summary>Adds a connection. If it is evicted later, <paramref name="greeting"/> is cancelled.</summary>
    public PendingConnection Add(IPAddress from, CancellationTokenSource greeting)
    {
        var added = new PendingConnection(HostOf(from), greeting);
        PendingConnection? ended = null;
        lock (_gate)
        {
            _oldestFirst.Add(added);
            if (_oldestFirst.Count > limit)
            {
                ended = _oldestFirst.GroupBy(connection => connection.Host).MaxBy(host => host.Count())!.First();
                _oldestFirst.Remove(ended);
            }
        }

        if (ended is not null) _ = CancelAsync(ended.Greeting);
        return added;
    }

    public void Remove(PendingConnection connection)
    {
        lock (_gate) _oldestFirst.Remove(connection);
    }

    /// <summary>
    /// Returns a key that identifies a host. An IPv6 host can use any address in its /64 network, so only that prefix counts.
    /// </summary>
    private static ulong HostOf(IPAddress from)
    {
        var address = from.MapToIPv6();
        return BitConverter.ToUInt64(address.GetAddressBytes(), address.IsIPv4MappedToIPv6 ? sizeof(ulong) : 0);
    }

    private static async Task CancelAsync(CancellationTokenSource greeting)
    {
        try
        {
            await greeting.CancelAsync().ConfigureAwait(false);
        }
        catch (ObjectDisposedException)
        {
            // The handshake finished in the meantime and disposed the source.
        }
    }
}

internal sealed record PendingConnection(ulong Host, CancellationTokenSource Greeting);
