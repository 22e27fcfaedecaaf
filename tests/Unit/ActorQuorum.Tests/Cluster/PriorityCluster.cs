using ActorQuorum.Configuration;
using ActorQuorum.TestKit.Cluster;

namespace ActorQuorum.Tests.Cluster;

/// <summary>A simulated cluster whose nodes n1, n2 and so on have the given priorities.</summary>
internal sealed class PriorityCluster
{
    public const int ReserveBytes = 1 << 20;

    private readonly List<string> _leaders = [];
    private long _lastTerm;

    /// <param name="seed">The seed.</param>
    /// <param name="founders">The number of initial members. The remaining priorities are for nodes that are added later.</param>
    /// <param name="priorities">The priorities.</param>
    public PriorityCluster(ulong seed, int founders, int[] priorities)
    {
        Cluster = new(founders, seed, Configure, Log);

        NodeOptions Configure(NodeOptions node) => node with
        {
            Election = new() { Priority = priorities[node.Name[1] - '1'] }, Log = node.Log with { ReserveBytes = ReserveBytes },
        };
    }

    public RecordingLogger Log { get; } = new();

    public SimulatedCluster Cluster { get; }

    /// <summary>The leader of each term since the last call of <see cref="Forget"/>.</summary>
    public IReadOnlyList<string> NewLeaders => _leaders;

    /// <summary>The number of hand-overs that a leader has started because of priorities.</summary>
    public int Attempts => Log.Infos.Count(line => line.Contains("higher election.priority", StringComparison.Ordinal));

    public SimulatedNode this[string name] => Cluster[name];

    public static PriorityCluster Start(params int[] priorities) => new(seed: 1, priorities.Length, priorities);

    /// <summary>Starts a cluster in which n1 is down, and has never been the leader. Another member leads.</summary>
    public static PriorityCluster StartWithoutFirst(params int[] priorities)
    {
        var fixture = Start(priorities);
        fixture.Cluster.Drop(message => message is { From: "n1", Kind: "RequestVote" });
        fixture.Cluster.RunUntilLeader();
        fixture.Cluster.RunUntilConverged();
        fixture.Cluster.Crash(fixture["n1"]);
        fixture.Cluster.Heal();
        fixture.Run(1);
        fixture.Forget();
        return fixture;
    }

    public void Forget() => _leaders.Clear();

    public void Run(double seconds)
    {
        var end = Cluster.Now + TimeSpan.FromSeconds(seconds);
        RunUntil(() => Cluster.Now >= end, "the time has passed", seconds + 1);
    }

    /// <summary>Runs until a member leads, and returns how many virtual seconds this took.</summary>
    public double RunUntilLeads(string name, double withinSeconds)
    {
        var start = Cluster.Now;
        RunUntil(() => Cluster.Leader?.Name == name, $"{name} leads", withinSeconds);
        return (Cluster.Now - start).TotalSeconds;
    }

    /// <summary>Runs while a client writes ten times a second.</summary>
    public List<SimulatedRequest> RunWithWrites(string client, int seconds)
    {
        List<SimulatedRequest> writes = [];
        for (var i = 0; i < seconds * 10; i++)
        {
            writes.Add(Cluster.Put(Cluster[client], "key", $"{i}"));
            Run(0.1);
        }

        return writes;
    }

    private void RunUntil(Func<bool> condition, string what, double withinSeconds) => Cluster.RunUntil(
        () =>
        {
            if (Cluster.Leader is { } leader && leader.Term > _lastTerm)
            {
                _lastTerm = leader.Term;
                _leaders.Add(leader.Name);
            }

            return condition();
        },
        what, withinSeconds);
}
