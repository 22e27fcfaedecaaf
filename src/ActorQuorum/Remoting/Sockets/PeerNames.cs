using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using ActorQuorum.Platform;

namespace ActorQuorum.Remoting.Sockets;

/// <summary>Resolves the host names of other members. A result serves one attempt to connect, because addresses can change.</summary>
internal sealed class PeerNames(Func<HostAndPort, Task<IPAddress[]>> resolve)
{
    private const int MaxLookups = 1024;

    /// <summary>A name server may return only some of a name's addresses, so a single miss proves little.</summary>
    private const int MissesOfMovedName = 2;

    private readonly ConcurrentDictionary<HostAndPort, Task<IPAddress[]>> _lookups = new();

    /// <summary>A lookup that outlasts its attempt serves the next one. Otherwise a slow name server would fail them all.</summary>
    /// <exception cref="SocketException">The name does not resolve, or the token was cancelled first.</exception>
    public async Task<IPAddress[]> ResolveAsync(HostAndPort address, CancellationToken cancellationToken)
    {
        if (_lookups.Count >= MaxLookups) _lookups.Clear();
        var lookup = _lookups.GetOrAdd(address, resolve);
        await ((Task)lookup).WaitAsync(cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!lookup.IsCompleted) throw new SocketException((int)SocketError.TryAgain, "the name server has not answered yet");
        _lookups.TryRemove(address, out _);
        return await lookup.ConfigureAwait(false);
    }

    /// <summary>
    /// Waits until a name no longer has the address that a connection uses. Such a connection may never fail by itself: when pods
    /// restart together, a stale name can lead to another member, which accepts the connection and refuses the messages.
    /// </summary>
    /// <returns>The new addresses, or null if the connection was closed first.</returns>
    public async Task<IPAddress[]?> WaitForMoveAsync(HostAndPort address, IPAddress connected, TimeSpan interval, Task closed)
    {
        for (var misses = 0; ;)
        {
            await closed.WaitAsync(interval).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (closed.IsCompleted) return null;
            try
            {
                var current = await resolve(address).ConfigureAwait(false);
                misses = current.Contains(connected) ? 0 : misses + 1;
                if (misses >= MissesOfMovedName) return current;
            }
            catch (SocketException)
            {
                // A failure of the name server must not break a working connection.
            }
        }
    }
}
