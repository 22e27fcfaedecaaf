using ActorQuorum.Scheduling;

namespace ActorQuorum.Client.Transport;

/// <summary>A channel whose connections are numbered, so that many failures of one connection replace it only once.</summary>
internal sealed class Link(IChannel channel)
{
    /// <summary>Limits the handshakes of a client while no node has a leader.</summary>
    private static readonly TimeSpan s_minAge = TimeSpan.FromMilliseconds(500);

    private readonly Lock _gate = new();
    private long? _replacedAt;
    private int _generation;

    public IChannel Channel => channel;

    public int Generation => Volatile.Read(ref _generation);

    /// <summary>Replaces the connection of a failed call, unless that has happened already, or the connection is very new.</summary>
    /// <param name="generation">The value of <see cref="Generation"/> when the call began.</param>
    public void Replace(int generation)
    {
        lock (_gate)
        {
            if (generation != _generation || (_replacedAt is { } at && Scheduler.Time.GetElapsedTime(at) < s_minAge)) return;

            // A handshake with a distant node takes longer than a check. It would never end if each check began it again.
            if (channel.IsOpening) return;
            _replacedAt = Scheduler.Time.GetTimestamp();
            channel.Reconnect();
            _generation++;
        }
    }
}
