using System.Diagnostics;
using ActorQuorum.Configuration;
using ActorQuorum.Core.Clusters;
using ActorQuorum.Core.Raft.Log;
using ActorQuorum.DataDirectories;
using ActorQuorum.Platform;
using ActorQuorum.Platform.Certificates;
using ActorQuorum.Platform.Files;
using ActorQuorum.Platform.LocalFiles;
using ActorQuorum.Remoting.Sockets;

namespace ActorQuorum.Node.Instances;

/// <summary>
/// Rejects a recovery or a restore while a cluster that it would replace still has a quorum, because the new cluster would stop that
/// cluster's members and take its clients. The check runs when the command creates the data directory, and again when the directory is
/// first started, because the old cluster can return in between, and because a command may lack the node's certificates.
/// </summary>
internal static class ReplacementGuard
{
    public const string RecoveryAdvice = "Nothing was changed. Keep using that cluster, or stop its members if you need to replace it. "
        + "To create a second cluster, use `aq solo`.";

    private static readonly TimeSpan s_pause = TimeSpan.FromMilliseconds(200);

    /// <summary>Checks a command that creates a cluster.</summary>
    /// <param name="options">The node that is to form the new cluster.</param>
    /// <param name="source">The cluster whose data the new one gets.</param>
    /// <param name="intent">The operator's intent.</param>
    /// <param name="storedAddresses">The peer addresses of the source's members.</param>
    /// <returns>Why the new cluster must not be created, as the start of an error message, or null.</returns>
    public static async Task<string?> FindConflictAsync(
        NodeOptions options, ClusterLineage source, ClusterIntent intent, IEnumerable<string> storedAddresses) =>
        intent == ClusterIntent.Fork
            ? null
            : await ProbeAsync(options, storedAddresses, other => source.IsSuccessorBlockedBy(intent, other)).ConfigureAwait(false);

    /// <summary>Checks the start of a replacement that has had no election yet. Any other start is not delayed.</summary>
    /// <exception cref="DataDirectoryException">The node must not start.</exception>
    public static async Task CheckFirstStartAsync(NodeOptions options, ulong clusterId, DurableState stored)
    {
        // A sole member votes for itself as soon as it starts. The members of a seed must bootstrap before they can vote.
        var membership = stored.LatestMembership();
        var isFirstStart = stored.Snapshot.IsSeed ? !stored.State.Proven : membership.Members.Length == 1 && stored.State.Vote.IsNone;
        var own = ClusterLineage.Of(new(clusterId, BootstrapId: 0), membership.Lineage);
        if (!isFirstStart || !own.IsRecorded || own.IsFork) return;
        if (await ProbeAsync(options, [], IsRival).ConfigureAwait(false) is not { } conflict) return;
        throw new DataDirectoryException(
            $"{options.Name} was recovered or restored, but has not replaced any cluster yet. {conflict} To keep that cluster, run "
            + "`aq reset` on this node, and start it with cluster.join. To replace it, stop its members, and start this node again.");

        bool IsRival(ClusterLineage other) => other.Cluster.Id != clusterId && own.IsSuccessorBlockedBy(ClusterIntent.Recover, other);
    }

    /// <summary>Probes the stored members, the configured ones, and those that the node found when it joined.</summary>
    private static async Task<string?> ProbeAsync(
        NodeOptions options, IEnumerable<string> storedAddresses, Func<ClusterLineage, bool> isRival)
    {
        var joined = JoinFile.Read(new LocalFileSystem(), options.DataDirectory)?.Members ?? [];
        var configured = options.Members.Select(member => (member.Name, member.PeerAddress))
            .Concat(joined.Select(member => (member.Name, member.PeerAddress)))
            .Concat(options.PeerDialAddresses.Select(pair => (Name: pair.Key, PeerAddress: pair.Value)))
            .Where(member => member.Name != options.Name).Select(member => member.PeerAddress);
        var addresses = storedAddresses.Concat(configured)
            .Select(address => HostAndPort.TryParse(address)?.OrLoopback()).OfType<HostAndPort>().Distinct().ToList();
        var tls = LoadTls(options);

        // Members without a leader may be electing one, for example because the operator has just stopped their leader.
        var electionTime = PeerProbe.ConnectTimeout + (2 * options.Election.Timeout);
        for (var watch = Stopwatch.StartNew(); ; await Task.Delay(s_pause).ConfigureAwait(false))
        {
            var isLastAttempt = watch.Elapsed > electionTime;
            var replies = await Task.WhenAll(addresses.Select(address => PeerProbe.AskAsync(address, tls))).ConfigureAwait(false);
            var rivals = Array.FindAll(replies, reply => reply is not null && isRival(reply.Lineage));
            if (Array.Find(rivals, rival => rival!.HasLeader) is { } serving)
                return $"Cluster {serving.ClusterId:x16} still has a quorum at {addresses[Array.IndexOf(replies, serving)]}.";
            var unidentified = Array.IndexOf(replies, PeerProbe.Unidentified);
            if (unidentified >= 0 && isLastAttempt)
            {
                return $"The cluster at {addresses[unidentified]} may still have a quorum, but cannot be asked, because that member runs "
                    + "an older release or rejects this node's certificate.";
            }

            if (unidentified < 0 && (rivals.Length == 0 || isLastAttempt)) return null;
        }
    }

    private static LoadedTls? LoadTls(NodeOptions options)
    {
        var section = options.Akka.WithFallback(AkkaDefaults.Settings).GetConfig(PeerTls.Section);
        try
        {
            if (PeerTls.ReadSettings(section, host: "") is not { } settings) return null;
            using var port = new PortTls(settings, static _ => { }, TimeProvider.System);
            return port.Loaded;
        }
        catch (Exception e) when (e is IOException or InvalidOperationException)
        {
            throw new DataDirectoryException($"{options.Name} cannot ask the other members whether they have a quorum: {e.Message}", e);
        }
    }
}
