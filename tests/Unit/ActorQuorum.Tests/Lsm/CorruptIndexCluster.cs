using System.Globalization;
using System.Text;
using ActorQuorum.Configuration;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.Replicas;
using ActorQuorum.StateMachine.Lsm.SortedRuns;
using ActorQuorum.StateMachine.Views;
using ActorQuorum.TestKit.Cluster;

namespace ActorQuorum.Tests.Lsm;

/// <summary>A simulated cluster whose index has several layers, with overwritten, deleted and leased keys. A test damages it.</summary>
internal sealed class CorruptIndexCluster
{
    public const int Keys = 300;
    private const long KeptLease = 1;
    private const long RevokedLease = 2;

    public CorruptIndexCluster(int seed, int nodes = 3, long rateBytes = 0)
    {
        var log = new StorageOptions
        {
            IndexMemoryBytes = 4000, IndexBlockBytes = 256, SegmentSizeBytes = 8000, ValueBatchBytes = 500, CacheSizeBytes = 0,
            CheckInterval = TimeSpan.FromSeconds(2),
        };
        if (rateBytes > 0) log = log with { MaintenanceRateBytes = rateBytes };
        var snapshot = new SnapshotOptions { ChunkSizeBytes = 1024 };
        Random = new(seed);
        Cluster = new(nodes, (ulong)seed, node => node with { Snapshot = snapshot, Log = log }, Logger);
        Cluster.RunUntilLeader();
        Cluster.RunFor(TimeSpan.FromSeconds(1));
        Finish(Cluster.GrantLease(Leader, KeptLease, 9000), Cluster.GrantLease(Leader, RevokedLease, 9000));
        foreach (var batch in Enumerable.Range(0, Keys).Chunk(5)) Finish([.. batch.Select(Put)]);
        for (var round = 0; round < 15; round++) Change();
        Cluster.RunFor(TimeSpan.FromSeconds(8));
        Cluster.Delay(message =>
        {
            if (message.Kind == nameof(SnapshotProgress)) SnapshotMessages++;
            if (message.Kind == nameof(IndexRangeReply)) Replies++;
            return message.Kind == nameof(IndexRangeReply) ? ReplyDelay : TimeSpan.Zero;
        });
    }

    public SimulatedCluster Cluster { get; }

    public RecordingLogger Logger { get; } = new();

    public Random Random { get; }

    public SimulatedNode Leader => Cluster.RunUntilLeader();

    public int SnapshotMessages { get; private set; }

    public int Replies { get; private set; }

    public TimeSpan ReplyDelay { get; set; }

    /// <summary>The size of the keys and values that all repairs have received.</summary>
    public long RepairBytes => Logger.Infos.Where(line => line.Contains("has repaired a corrupt index", StringComparison.Ordinal))
        .Sum(line => long.Parse(line.Split(" file with ")[1].Split(' ')[0], CultureInfo.InvariantCulture));

    public static string GetKey(int number) => $"k{number:D3}";

    /// <summary>Unlike a digest, it does not change with the remaining time of the leases.</summary>
    public static uint HashKeys(SimulatedNode node) => ContentDigest.Compute(node.View.Keys, node.Revision, node.View.Watermark);

    public static LayerStack GetLayers(SimulatedNode node) => node.View.Index.Older;

    public static NodeProblem? FindProblem(SimulatedNode node) => node.Actors!.Replica.Problems.Find(ProblemKind.DamagedIndex);

    public static string GetPath(SSTable file) => file.Store.Files.GetPath(file.File.Number);

    public static void Damage(SimulatedNode node, SSTable file, long offset)
    {
        node.Disk.FlipBit(GetPath(file), offset);
        node.Values.RecordCorruption(GetPath(file));
    }

    /// <summary>Damages the block with the newest version of a live key.</summary>
    public static void DamageKey(SimulatedNode node, int number)
    {
        var key = Encoding.UTF8.GetBytes(GetKey(number));
        var file = GetLayers(node).Files.First(file => file.FindHead(key) is not null);
        for (var offset = 12; ; offset += 16)
        {
            Damage(node, file, offset);
            if (file.FindCorruptHeads().Any(range => range.Contains(key))) return;
            node.Disk.FlipBit(GetPath(file), offset);
        }
    }

    /// <summary>Overwrites or deletes a few keys. Keys whose number ends with 0 stay as they are.</summary>
    public void Change()
    {
        var numbers = Enumerable.Range(0, 5).Select(_ => (10 * Random.Next(Keys / 10)) + Random.Next(1, 10));
        Finish([.. numbers.Select(number => Random.Next(3) == 0 ? Cluster.Delete(Leader, GetKey(number), 30) : Overwrite(number))]);
    }

    /// <summary>Deletes so many keys at once that the index records a removal.</summary>
    public void RevokeLease() => Finish(Cluster.RevokeLease(Leader, RevokedLease));

    public void Finish(params SimulatedRequest[] requests)
    {
        Cluster.RunUntil(() => requests.All(request => request.IsEnded), "the requests have ended", 40);
        requests.Select(request => request.Message).ShouldAllBe(message => message == null);
    }

    /// <summary>Also restarts all members, so that they must read what the repairs have written.</summary>
    public void ShouldHeal(int withinSeconds = 30)
    {
        Cluster.RunUntil(() => Cluster.Nodes.All(node => !node.Values.HasCorruptIndex), "the damage is repaired", withinSeconds);
        Cluster.RunFor(TimeSpan.FromSeconds(3));
        Cluster.RunUntilConverged();
        var digest = Leader.Digest;
        var keys = HashKeys(Leader);
        Cluster.Nodes.ShouldAllBe(node => node.Digest == digest && FindProblem(node) == null);
        foreach (var node in Cluster.Nodes) Cluster.Crash(node);
        foreach (var node in Cluster.Nodes) Cluster.Restart(node);
        Finish(Cluster.Get(Leader, GetKey(0)));
        Cluster.RunUntilConverged();
        Cluster.Nodes.ShouldAllBe(node => HashKeys(node) == keys);
        Logger.Defects.ShouldBeEmpty();
    }

    private SimulatedRequest Overwrite(int number) => Cluster.Put(Leader, GetKey(number), $"{Random.Next()}", 30);

    private SimulatedRequest Put(int number)
    {
        var lease = (number % 10) switch { 1 => KeptLease, 2 or 3 => RevokedLease, _ => 0 };
        return Cluster.Put(Leader, GetKey(number), new('v', number % 2 == 0 ? 100 : 10), lease: lease);
    }
}
