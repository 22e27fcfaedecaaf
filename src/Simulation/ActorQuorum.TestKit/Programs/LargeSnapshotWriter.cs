using ActorQuorum.Actors.Shared;
using ActorQuorum.Configuration;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.TestKit.Processes;

namespace ActorQuorum.TestKit.Programs;

/// <summary>
/// A simulator workload that makes each snapshot so large that the rate limiter writes it in two pieces, with a pause between them. It
/// stores one huge key, and keeps overwriting a few small keys that sort before it. The first piece then refers to values on disk, which
/// the node may relocate during the pause when it reclaims space. No watcher observes these keys.
/// </summary>
internal sealed class LargeSnapshotWriter(SimulatedCluster cluster) : SimulatedAgent(cluster.Simulation), IWorkload
{
    private const int MaxLongPuts = 3;
    private const int ShortKeys = 8;
    private const int ValueBytes = 100;
    private const long RateBytes = 2 * MaintenanceDiskQueue.PieceBytes;

    private static readonly TimeSpan s_pause = TimeSpan.FromMilliseconds(50);

    private SimulatedRequest? _longPut;
    private int _longPuts;
    private int _shortPuts;

    /// <summary>Raises the limits that would make a transfer of such a snapshot take minutes.</summary>
    public static NodeOptions Configure(NodeOptions node) => node with
    {
        Snapshot = node.Snapshot with { RateBytes = RateBytes, ChunkSizeBytes = MaintenanceDiskQueue.PieceBytes / 8 },
        Limits = node.Limits with { CatchUpRateBytes = RateBytes },
    };

    public void Start() => After(s_pause, () =>
    {
        if (cluster.Leader is { } leader) Put(leader);
        Start();
    });

    public void Finish(double withinSeconds) => IsStopped = true;

    private void Put(SimulatedNode leader)
    {
        // Write the huge key first, and retry a few times if that put fails.
        if (_longPut is null or { Error: not null } && _longPuts < MaxLongPuts)
        {
            _longPuts++;
            _longPut = cluster.Put(leader, new('j', MaintenanceDiskQueue.PieceBytes), "");
            return;
        }

        _shortPuts++;
        cluster.Put(leader, $"i{_shortPuts % ShortKeys}", $"{_shortPuts}".PadRight(ValueBytes, '.'));
    }
}
