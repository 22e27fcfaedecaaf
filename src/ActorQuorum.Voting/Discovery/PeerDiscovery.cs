using System.Net;
using ActorQuorum.Core.Voting.Members;
using ActorQuorum.Platform;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.Voting.Discovery;

/// <summary>
/// Peer discovery for the broadcast election: announces this node by broadcast, and receives and validates other nodes' announcements. The
/// VotingNodeActor decides when to announce.
/// </summary>
internal sealed class PeerDiscovery(IBroadcast broadcast, ulong clusterId, VotingMember self, ILogger logger, LogThrottle throttle)
    : IAsyncDisposable
{
    /// <summary>The maximum number of announcements queued for the VotingNodeActor. Any excess is dropped.</summary>
    public const int MaxQueued = 64;

    private readonly byte[] _announcement = AnnouncementCodec.Encode(clusterId, self);
    private Action<VotingMember>? _onFound;
    private int _queuedCount;

    public DiscoveryCounters Counters { get; } = new();

    /// <summary>
    /// Whether announcements from other machines are ignored. A node that relies on its loopback address for protection would otherwise
    /// connect to any stranger that announces itself.
    /// </summary>
    public bool IgnoresOtherMachines { get; init; }

    /// <summary>Starts receiving announcements.</summary>
    /// <param name="onFound">Called for each announcement from another node. Call <see cref="MarkHandled"/> after processing it.</param>
    /// <exception cref="IOException">The port cannot be opened.</exception>
    public void Start(Action<VotingMember> onFound)
    {
        _onFound = onFound;
        broadcast.Start(OnDatagram);
    }

    public void Announce()
    {
        Counters.Sent++;
        broadcast.Send(_announcement);
    }

    public void MarkHandled() => Interlocked.Decrement(ref _queuedCount);

    public ValueTask DisposeAsync() => broadcast.DisposeAsync();

    private void OnDatagram(ReadOnlySpan<byte> datagram, IPAddress source)
    {
        if (IgnoresOtherMachines && !IPAddress.IsLoopback(source)) return;
        var verdict = AnnouncementCodec.Decode(datagram, source, clusterId, self.Id, out var member);
        Counters.CountReceived(verdict);
        if (member is null)
        {
            Log(verdict, datagram.Length, source);
            return;
        }

        if (Interlocked.Increment(ref _queuedCount) <= MaxQueued)
        {
            _onFound!(member);
            return;
        }

        MarkHandled();
        Counters.Dropped++;
    }

    private void Log(AnnouncementVerdict verdict, int sizeBytes, IPAddress source)
    {
        // Sharing a network with other clusters is normal, but a different protocol version suggests a deployment mistake.
        var level = verdict switch
        {
            AnnouncementVerdict.Own or AnnouncementVerdict.OtherCluster => LogLevel.Trace,
            AnnouncementVerdict.OtherVersion => LogLevel.Warning,
            _ => LogLevel.Debug,
        };
        if (logger.IsEnabled(level) && throttle.Allows($"datagram {verdict}"))
            logger.Log(level, "{Node} ignored a datagram of {Size} bytes from {Source}: {Verdict}", self.Name, sizeBytes, source, verdict);
    }
}

/// <summary>
/// Schedules a node's announcements. The first is sent immediately, and the interval then doubles up to a maximum. A connected node
/// keeps announcing at the maximum interval, because datagrams can be lost and partitions can heal.
/// </summary>
internal sealed class AnnouncementSchedule(TimeSpan firstPause, TimeSpan maxPause, ulong seed)
{
    private ulong _random = seed | 1;
    private TimeSpan _pause;
    private TimeSpan _due;

    /// <summary>Returns whether an announcement is due and, if so, schedules the next one.</summary>
    public bool IsDue(TimeSpan now, bool isConnected)
    {
        if (now < _due) return false;
        _pause = isConnected ? maxPause : TimeSpan.FromTicks(Math.Clamp(_pause.Ticks * 2, firstPause.Ticks, maxPause.Ticks));

        // Add up to 10% jitter, so that nodes that started together do not send at the same time.
        _due = now + _pause + (_pause / 10 * NextDouble());
        return true;
    }

    public void ResetBackoff(TimeSpan now)
    {
        _pause = TimeSpan.Zero;
        if (now + firstPause < _due) _due = now + firstPause;
    }

    /// <summary>Returns a number from 0 to 1. Uses Marsaglia's xorshift, so that simulations are deterministic.</summary>
    private double NextDouble()
    {
        _random ^= _random << 13;
        _random ^= _random >> 7;
        _random ^= _random << 17;
        return (_random >> 11) / (double)(1UL << 53);
    }
}

/// <summary>Counts sent, received and dropped announcements for the node's metrics. Each counter has a single writer.</summary>
internal sealed class DiscoveryCounters
{
    private readonly long[] _received = new long[Enum.GetValues<AnnouncementVerdict>().Length];

    public long Sent { get; set; }

    /// <summary>The number of announcements dropped because the queue was full.</summary>
    public long Dropped { get; set; }

    public long Received(AnnouncementVerdict verdict) => _received[(int)verdict];

    public void CountReceived(AnnouncementVerdict verdict) => _received[(int)verdict]++;
}
