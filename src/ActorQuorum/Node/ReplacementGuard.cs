using System.Diagnostics;
using ActorQuorum.Configuration;
using ActorQuorum.Core.Clusters;
using ActorQuorum.DataDirectories;
using ActorQuorum.Platform;
using ActorQuorum.Platform.Certificates;
using ActorQuorum.Platform.Files;
using ActorQuorum.Platform.LocalFiles;
using ActorQuorum.Remoting.Sockets;

namespace ActorQuorum.Node;

/// <summary>
/// Rejects a recovery or a restore while a cluster that it would replace still has a quorum, because the new cluster would stop that
/// cluster's members and take its clients.
/// </summary>
internal static class ReplacementGuard
{
    public const string RecoveryAdvice = "Nothing was changed. Keep using that cluster, or stop its members if you need to replace it. "
        + "To create a second cluster, use `aq solo`.";

    private static readonly TimeSpan s_pause = TimeSpan.FromMilliseconds(200);

    /// <summary>Probes the stored members, the configured ones, and those that the node found when it joined.</summary>
    /// <param name="options">The node that is to form the new cluster.</param>
    /// <param name="source">The cluster whose data the new one gets.</param>
    /// <param name="intent">The operator's intent.</param>
    /// <param name="storedAddresses">The peer addresses of the source's members.</param>
    /// <returns>Why the new cluster must not be created, as the start of an error message, or null.</returns>
    public static async Task<string?> FindConflictAsync(
        NodeOptions options, ClusterLineage source, ClusterIntent intent, IEnumerable<string> storedAddresses)
    {
        if (intent == ClusterIntent.Fork) return null;
        var joined = JoinFile.Read(new LocalFileSystem(), options.DataDirectory)?.Members ?? [];
        var configured = options.Members.Select(member => (member.Name, member.PeerAddress))
            .Concat(joined.Select(member => (member.Name, member.PeerAddress)))
            .Concat(options.PeerDialAddresses.Select(pair => (Name: pair.Key, PeerAddress: pair.Value)))
            .Where(member => member.Name != options.Name).Select(member => member.PeerAddress);
        var addresses = storedAddresses.Concat(configured)
            .Select(address => HostAndPort.TryParse(address)?.OrLoopback()).OfType<HostAndPort>().Distinct().ToList();
        var tls = LoadTls(options);

        // Members without a leader may be electing one, for example because the operator has just stopped their leader.
        var electionTime = PeerProbe.Timeout + (2 * options.Election.Timeout);
        for (var watch = Stopwatch.StartNew(); ; await Task.Delay(s_pause).ConfigureAwait(false))
        {
            var replies = await Task.WhenAll(addresses.Select(address => PeerProbe.AskAsync(address, tls))).ConfigureAwait(false);
            var rivals = Array.FindAll(replies, reply => reply is not null && source.IsSuccessorBlockedBy(intent, reply.Lineage));
            if (Array.Find(rivals, rival => rival!.MayHaveQuorum) is { } serving)
                return $"Cluster {serving.ClusterId:x16} still has a quorum at {addresses[Array.IndexOf(replies, serving)]}.";
            if (rivals.Length == 0 || watch.Elapsed > electionTime) return null;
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
