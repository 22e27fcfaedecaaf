using ActorQuorum.Scheduling;

namespace ActorQuorum.Client.Transport;

/// <summary>
/// Wraps an endpoint's channel with a generation counter for its connection, so that when many calls fail on the same connection, it is
/// replaced only once.
/// </summary>
internal sealed class Link(IChannel channel)
{
    /// <summary>The minimum time between replacements, which limits a client's handshakes while no node has a leader.</summary>
    private static readonly TimeSpan s_minAge = TimeSpan.FromMilliseconds(500);

    private readonly Lock _gate = new();
    private MonotonicTimestamp? _replacedAt;
    private int _generation;

    public IChannel Channel => channel;

    public int Generation => Volatile.Read(ref _generation);

    /// <summary>Replaces the connection of a failed call, unless that has happened already, or the connection is very new.</summary>
    /// <param name="generation">The value of <see cref="Generation"/> when the call began.</param>
    public void Replace(int generation)
    {
        lock (_gate)
        {
            if (generation != _generation || _replacedAt?.Elapsed < s_minAge) return;

            // Let a handshake finish. With a distant node it takes longer than a health check, and would otherwise be restarted forever.
            if (channel.IsOpening) return;
            _replacedAt = MonotonicTimestamp.Now;
            channel.Reconnect();
            _generation++;
        }
    }
}
