using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography;
using ActorQuorum.Configuration;
using ActorQuorum.Core.Voting;
using ActorQuorum.Core.Voting.Members;
using ActorQuorum.Hosting;
using ActorQuorum.Platform;
using ActorQuorum.Platform.Files;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.Remoting.Sockets;
using ActorQuorum.Voting.Actors;
using ActorQuorum.Voting.Discovery;
using ActorQuorum.Voting.Epochs;
using Akka.Actor;
using Microsoft.Extensions.Logging;
using OnMinority = ActorQuorum.Configuration.OnMinority;
using VotingMetric = ActorQuorum.Configuration.VotingMetric;

namespace ActorQuorum.Voting;

/// <summary>
/// The startup steps of a <see cref="VotingNode"/> (a node in the broadcast election): validating its settings, opening its port and its
/// epoch file, and choosing its name and address.
/// </summary>
internal static class VotingStartup
{
    /// <summary>How many more ports are tried if the configured one is in use.</summary>
    private const int MaxExtraPorts = 100;

    /// <summary>The start of 2025 in Unix milliseconds. A later origin would make the epochs of running elections fall.</summary>
    private const long EpochOriginMs = 1_735_689_600_000;

    /// <summary>
    /// Derives the cluster ID from the cluster's name. The hash includes a prefix, so that the ID differs from that of a Raft cluster with
    /// the same name.
    /// </summary>
    public static ulong GetClusterId(string clusterName) => ClusterIdentity.Hash(["constant", clusterName]);

    /// <summary>Creates the actor system, which takes ownership of the listening socket. Akka blocks while it starts.</summary>
    public static ActorSystem CreateSystem(VotingNodeOptions options, VotingMember self, Socket listener, ILoggerFactory loggers) =>
        NodeSystem.Create(DescribeSystem(options, new(self.Host, self.Port), loggers) with { ListeningSocket = listener });

    public static NodeSystemOptions DescribeSystem(VotingNodeOptions options, HostAndPort address, ILoggerFactory loggers) => new()
    {
        Address = address,
        IsInsecure = options.HasInsecurePeers,
        HasLanes = options.HasPeerLanes,
        Runtime = options.Runtime,
        Limits = new() { FrameSizeBytes = VotingPeers.FrameSizeBytes },
        Akka = options.Akka,
        Loggers = loggers,
    };

    /// <summary>Listens on the configured port, or on the next free one.</summary>
    /// <exception cref="IOException">No port is free, or this machine does not have the address.</exception>
    public static async Task<Socket> ListenAsync(VotingNodeOptions options, ILogger logger, CancellationToken cancellationToken)
    {
        for (var port = options.Port; ; port++)
        {
            try
            {
                var socket = await PeerSockets.ListenAsync(new HostAndPort(options.ListenAddress, port), cancellationToken)
                    .ConfigureAwait(false);
                if (port != options.Port) logger.LogWarning("Port {Busy} is in use; using port {Port} instead", options.Port, port);
                return socket;
            }
            catch (IOException e) when (
                MayTryNext(options, port) && e.InnerException is SocketException { SocketErrorCode: SocketError.AddressAlreadyInUse })
            {
                // Try the next port.
            }
        }
    }

    /// <summary>Opens the store for the node's epoch: a file in the data directory, or memory if there is none.</summary>
    /// <exception cref="IOException">The data directory cannot be used.</exception>
    public static IEpochStore OpenEpochs(VotingNodeOptions options, IFileSystem files, ulong clusterId) =>
        options.DataDirectory is { } directory ? EpochFile.Open(files, directory, clusterId) : new MemoryEpochStore();

    /// <summary>Creates the identity that this node announces. A node gets a new id every time it starts.</summary>
    public static VotingMember CreateSelf(VotingNodeOptions options, IPEndPoint listeningOn, TimeProvider time)
    {
        var name = options.Name ?? $"{Environment.MachineName}:{listeningOn.Port}";
        var host = options.AdvertisedAddress ?? GetHost(options, listeningOn.Address).ToString();
        var birth = time.GetUtcNow().ToUnixTimeMilliseconds();
        return new(VotingMember.ComputeId(name, host, listeningOn.Port, birth, NextRandom()), name, host, listeningOn.Port, birth);
    }

    public static VotingOptions ToCoreOptions(VotingNodeOptions options, VotingMember self) => new()
    {
        Self = self,
        Seed = NextRandom(),
        FirstCounter = GetFirstCounter(self.BirthMs),
        Metric = options.Election.Metric == VotingMetric.Port
            ? Core.Voting.VotingMetric.LowestPort
            : Core.Voting.VotingMetric.EarliestBirth,
        OnMinority = options.Election.OnMinority == OnMinority.Wait ? Core.Voting.OnMinority.Wait : Core.Voting.OnMinority.Stop,
        Heartbeat = options.Election.Heartbeat,
        Settle = options.Election.Settle,
        Discovery = options.Election.DiscoveryWindow,
        StopAfter = options.Election.StopActing,
        LostAfter = options.Election.Lost,
        Tick = GetTickInterval(options.Election),
    };

    /// <summary>
    /// Converts a node's start time to the lowest epoch that it claims: the tenths of a second since 2025. That count rises faster than
    /// elections can follow each other.
    /// </summary>
    public static long GetFirstCounter(long birthMs) => Math.Clamp((birthMs - EpochOriginMs) / 100, 0, VotingOptions.MaxFirstCounter);

    public static IPEndPoint GetBroadcastEndPoint(VotingNodeOptions options) =>
        IPAddress.TryParse(options.BroadcastAddress, out var address) && address.AddressFamily == AddressFamily.InterNetwork
            ? new(address, options.BroadcastPort)
            : throw new ArgumentException(
                $"the broadcast address \"{options.BroadcastAddress}\" is not an IPv4 address, such as 255.255.255.255.", nameof(options));

    public static void Check(VotingNodeOptions options)
    {
        if (options.Name is { } name && PeerContact.ValidateName(name) is { } problem)
            throw new ArgumentException($"the node's name is invalid: {problem}.", nameof(options));
        if (options.Port is < 0 or > ushort.MaxValue)
            throw new ArgumentException($"the port {options.Port} is invalid; use 0 to 65535.", nameof(options));
        if (options.BroadcastPort is < 1 or > ushort.MaxValue)
            throw new ArgumentException($"the broadcast port {options.BroadcastPort} is invalid; use 1 to 65535.", nameof(options));
        if (options.FirstPause <= TimeSpan.Zero || options.MaxPause < options.FirstPause)
            throw new ArgumentException(
                "FirstPause, the first pause between announcements, must be positive and must not exceed MaxPause.", nameof(options));
        if (options.AdvertisedAddress is { } advertised && !IsReachable(advertised))
            throw new ArgumentException(
                $"no node can connect to the advertised address \"{advertised}\"; "
                + "use an address or host name of this machine, without a port.",
                nameof(options));
        _ = GetBroadcastEndPoint(options);
        Check(options.Election);
    }

    private static void Check(VotingElectionOptions election)
    {
        if (election.Heartbeat < TimeSpan.FromMilliseconds(5) || election.StopActing < 2 * election.Heartbeat)
            throw new ArgumentException(
                "the heartbeat must be at least 5 ms, and 'stop-acting' must be at least two heartbeats.", nameof(election));
        if (election.Lost < election.StopActing + election.Heartbeat)
            throw new ArgumentException(
                "'lost' must be at least 'stop-acting' plus 'heartbeat', or two masters could act at the same time.", nameof(election));
    }

    /// <summary>
    /// Returns half a heartbeat interval, so that an idle node rarely wakes up. A master can notice the end of its lease
    /// (<c>stop-acting</c>) one tick late, but must resign before its followers give up on it (<c>lost</c>). The interval is therefore
    /// capped at a third of the margin between those two timeouts.
    /// </summary>
    private static TimeSpan GetTickInterval(VotingElectionOptions election)
    {
        var preferred = election.Heartbeat / 2;
        var max = (election.Lost - election.StopActing) / 3;
        return preferred < max ? preferred : max;
    }

    private static bool IsReachable(string host) => HostAndPort.IsHost(host) && !new HostAndPort(host, 0).HasWildcard;

    private static IPAddress GetHost(VotingNodeOptions options, IPAddress listeningOn) => ReachableAddress.IsUnspecified(listeningOn)
        ? ReachableAddress.FindLocalAddress(GetBroadcastEndPoint(options).Address)
        : listeningOn;

    private static bool MayTryNext(VotingNodeOptions options, int port) =>
        options.TakesNextFreePort && options.Port != 0 && port < ushort.MaxValue && port - options.Port < MaxExtraPorts;

    private static ulong NextRandom() => BinaryPrimitives.ReadUInt64LittleEndian(RandomNumberGenerator.GetBytes(sizeof(ulong)));
}
