using ActorQuorum.TestKit.Cluster;
using ActorQuorum.TestKit.Searches;

namespace ActorQuorum.AkkaHosting.Tests.Randomized;

/// <summary>Real hosts run under faults and operators. Whatever reports Healthy is true, and ordinary events trip no guard.</summary>
public sealed class HostSearchTests
{
    internal static SearchOptions Options { get; } = new()
    {
        Seeds = 8, Duration = TimeSpan.FromSeconds(15),
        Tolerates = error => error.GetBaseException() is IOException { Message: OutsideView.DownMessage },
    };

    public static TheoryData<string> OrdinaryEvents => [.. ProjectionEpisodes.Names];

    [Fact]
    [Trait("Length", "long")]
    public void Whatever_is_healthy_equals_the_truth() => FaultSearch.Run(RunSeed, Options);

    /// <summary>Each seed has an ordinary event, a random episode, and the next episode in turn.</summary>
    internal static void RunSeed(SimulatedCluster cluster, SeededFaults faults)
    {
        var random = cluster.Random;
        var shop = Start(new(cluster, "shop") { Deletes = random.Next(2) == 0, MaxKeptBytes = random.Next(4) == 0 ? 1500 : 1 << 20 }, 2);
        var billing = random.Next(3) == 0 ? Start(new(cluster, "billing") { Deletes = true }, hosts: 1) : null;
        faults.Run();
        new Operator(cluster, shop).Check();
        new ProjectionEpisodes(cluster, shop).Run(ProjectionEpisodes.Names[cluster.Seed % (ulong)ProjectionEpisodes.Names.Length]);

        var episodes = new Episodes(cluster, shop);
        Action[] all =
        [
            () => episodes.Deploy(3), episodes.Hang, episodes.Outage, episodes.Edit, episodes.LoseDatabase, episodes.Repair,
            episodes.Export,
        ];
        var turn = (int)(cluster.Seed % 8);
        all[random.Next(all.Length)]();
        if (random.Next(2) == 0) episodes.RestoreDatabase();
        (turn < all.Length ? all[turn] : episodes.Restore)();
        var reason = turn < all.Length ? null : "restore";
        if (billing is not null) new Operator(cluster, billing).Check(reason, reason);
    }

    [Theory]
    [Trait("Length", "medium")]
    [InlineData("ten deploys")]
    [InlineData("hang")]
    [InlineData("outage")]
    [InlineData("edit")]
    [InlineData("retention")]
    [InlineData("gap")]
    [InlineData("two journals")]
    [InlineData("repair")]
    [InlineData("export")]
    [InlineData("restore")]
    [InlineData("restored database")]
    public void One_episode_passes_without_other_faults(string name) => FaultSearch.Run((cluster, faults) =>
    {
        var shop = Start(new(cluster, "shop") { Deletes = name is "retention" or "gap", MaxKeptBytes = name == "gap" ? 1 : 1 << 20 }, 2);
        var billing = name == "two journals" ? Start(new(cluster, "billing"), hosts: 1) : null;
        faults.Run();
        var episodes = new Episodes(cluster, shop);
        Action episode = name switch
        {
            "ten deploys" => () => episodes.Deploy(10),
            "hang" => episodes.Hang,
            "outage" => episodes.Outage,
            "edit" => episodes.Edit,
            "repair" => episodes.Repair,
            "export" => episodes.Export,
            "restore" => episodes.Restore,
            "restored database" => episodes.RestoreDatabase,
            "two journals" => () => Array.ForEach([shop, billing!], next => new Operator(cluster, next).Check()),
            _ => episodes.LoseDatabase,
        };
        episode();
    }, Options with { Seeds = 1, Faults = SearchFaults.None, Duration = TimeSpan.FromSeconds(8), SettleTime = default });

    [Theory]
    [Trait("Length", "medium")]
    [MemberData(nameof(OrdinaryEvents))]
    public void Replicas_stay_ready_and_projections_progress(string name) => SimulatedCluster.Replay(
        seed: 1, seed => new(1, seed), cluster =>
        {
            cluster.RunUntilConverged();
            new ProjectionEpisodes(cluster, Start(new(cluster, "shop") { Deletes = true }, hosts: 2)).Run(name);
        });

    private static Application Start(Application application, int hosts)
    {
        for (var i = 0; i < hosts; i++) application.AddHost();
        application.IsWriting = true;
        return application;
    }
}
