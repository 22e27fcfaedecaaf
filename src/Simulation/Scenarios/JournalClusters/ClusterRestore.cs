using ActorQuorum.Commands;
using ActorQuorum.Journals.PersistenceIds;
using ActorQuorum.Journals.ScaleOut;
using ActorQuorum.Journals.Slicing;
using ActorQuorum.TestKit.Programs;
using static ActorQuorum.Proofs.JournalClusters.ClusterSet;
using static ActorQuorum.TestKit.Programs.EventLedger;

namespace ActorQuorum.Proofs.JournalClusters;

/// <summary>
/// The restore scenario of the multi-cluster journal simulation: backs up one random cluster while clusters are being added, and restores
/// it at the end. Until an operator accepts the restored cluster, requests for its persistence IDs must fail with an error that names it.
/// Afterwards, an ID may have lost its last events, but no recovery may skip a gap.
/// </summary>
internal sealed class ClusterRestore(ClusterSet clusters, EventLedger ledger)
{
    private readonly int _cluster = (int)clusters.Random.Below(clusters.All.Length);
    private byte[]? _backup;

    public bool HasBackup => _backup is not null;

    public bool IsDone { get; private set; }

    private string Name => clusters.Names[_cluster];

    public void SaveBackup() => clusters.All[_cluster].Leader?.ReadBackupAfter(TimeSpan.Zero, export =>
    {
        _backup = new byte[export.SizeBytes];
        export.Read(0, _backup);
    });

    public void Begin()
    {
        var cluster = clusters.All[_cluster];
        foreach (var node in cluster.Nodes.Where(node => node.HasProcess)) cluster.Crash(node);
        var restored = cluster.RestoreBackup(cluster.Nodes[0], _backup!);
        restored.Start();
        clusters.Replace(_cluster, restored);

        // A backup from a full disk contains the alarm NOSPACE, which clears a few seconds after the start.
        cluster.RunUntil(
            () => restored.Level == Platform.FeatureLevel.Current && restored.Role == Role.Leader && !restored.View.Alarms.HasNoSpace,
            "the restored node accepts writes");
        clusters.Start("operator", program => () => IsDone ? Task.CompletedTask : CheckAsync(program));
    }

    /// <summary>
    /// Checks that requests fail until the restored cluster is accepted, accepts it, and then recovers every persistence ID.
    /// </summary>
    private async Task CheckAsync(JournalProgram program)
    {
        var adminRouter = program.CreateRouter(configuresAll: true, acceptsAnyMap: true);

        var (topology, _) = await adminRouter.PollAllAsync(cluster => adminRouter.RefreshMapAsync(cluster, default), default);
        foreach (var id in ledger.Ids.Where(id => topology.GetOwner(KeyName.Of(id)).Name == Name))
        {
            var reader = new MultiClusterEventReader(adminRouter, isUrgent: true);
            await RequireNamedErrorAsync(reader.ReadHighestAsync(id, default), $"a recovery of '{id}'");

            // A write must fail whichever sequence number its writer believes to be the highest.
            for (var highest = 0; highest <= ledger.GetHighest(id); highest++)
                await RequireNamedErrorAsync(
                    new MultiClusterWriter(adminRouter).WriteAsync(ledger.CreateWrite(id, highest, out _)), "a write");
        }

        var map = await new JournalGrowth(adminRouter).AcceptAsync(Name, endpoints: null, default);
        var mapRecord = await adminRouter.VerifyAsync(adminRouter.Topology!.Clusters[map.Find(Name)], default);

        // The routing map assigns persistence IDs to clusters. Accepting a restored cluster must advance the map's version by
        // MissedVersions, so that the cluster which it replaced is recognized as outdated if it ever comes back.
        var expected = topology.Version + ReplacementCheck.MissedVersions;
        Require(
            mapRecord!.Version == expected, "RestoresKeepTheSeals", $"cluster {Name} serves with version {mapRecord.Version} of the map");
        var router = program.CreateRouter(configuresAll: true);
        foreach (var id in ledger.Ids) await RecoverAsync(router, id);
        IsDone = true;
    }

    private async Task RequireNamedErrorAsync(Task request, string what)
    {
        await request.ConfigureAwait(ConfigureAwaitOptions.ContinueOnCapturedContext | ConfigureAwaitOptions.SuppressThrowing);
        var error = request.Exception?.InnerException?.Message ?? "no error";
        var isNamed = error.StartsWith($"cluster '{Name}' ", StringComparison.Ordinal);
        Require(isNamed, "RestoresAreNamed", $"cluster {Name} is restored, but {what} has got: {error}");
    }

    /// <summary>
    /// Recovers a persistence ID, and checks that each gap in its events is explained by a delete. A delete counts only if the restore has
    /// kept all events that its writer knew of. The recovery may also fail, with an error that names the restored cluster.
    /// </summary>
    private async Task RecoverAsync(JournalRouter router, string id)
    {
        List<long> numbers = [0];
        try
        {
            var recovery = await IdRecovery.BeginAsync(router, new(id) { HasRequestedSnapshot = true }, default);
            var highest = recovery.HighestSequenceNr;
            await foreach (var page in recovery.ReplayAsync(1, highest, default))
                numbers.AddRange(page.Select(stored => stored.SequenceNr));
            foreach (var (previous, next) in numbers.Zip([.. numbers.Skip(1), highest + 1]))
            {
                var isComplete = next == previous + 1 || ledger.WasDeleted(id, next - 1, highest);
                Require(isComplete, "JournalsHaveNoHoles", $"'{id}' lacks the event before {next}, and ends at {highest}");
            }
        }
        catch (QuorumException e) when (e.Error == QuorumError.Refused)
        {
            var isExplained = e.Message.Contains($"'{Name}'");
            Require(isExplained, "RestoresAreNamed", $"{Name} is restored: {e.Message}");
        }
    }
}
