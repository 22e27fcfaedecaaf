using System.Net;
using ActorQuorum.Core.Voting.Members;
using ActorQuorum.Platform;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.Voting.Discovery;

/// <summary>
/// Announces this node by broadcast, and receives other nodes' announcements. The VotingNodeActor decides when to announce.
/// </summary>
internal sealed class NodeDiscovery(IBroadcast broadcast, ulong clusterId, VotingMember self, ILogger logger, LogThrottle throttle)
    : IAsyncDisposable
{
    /// <summary>The maximum number of announcements queued for the VotingNodeActor. Any excess is dropped.</summary>
    public const int MaxQueued = 64;

    private readonly byte[] _announcement = AnnouncementCodec.Encode(clusterId, self);
    private Action<VotingMember>? _onFound;
    private int _waiting;

    public DiscoveryCounters Counters { get; } = new();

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
        Counters.CountSent();
        broadcast.Send(_announcement);
    }

    public void MarkHandled() => Interlocked.Decrement(ref _waiting);

    public ValueTask DisposeAsync() => broadcast.DisposeAsync();

    private void OnDatagram(ReadOnlySpan<byte> datagram, IPAddress source)
    {
        var verdict = AnnouncementCodec.Decode(datagram, source, clusterId, self.Id, out var member);
        Counters.CountReceived(verdict);
        if (member is null)
        {
            Log(verdict, datagram.Length, source);
            return;
        }

        if (Interlocked.Increment(ref _waiting) <= MaxQueued)
        {
            _onFound!(member);
            return;
        }

        MarkHandled();
        Counters.CountDropped();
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
