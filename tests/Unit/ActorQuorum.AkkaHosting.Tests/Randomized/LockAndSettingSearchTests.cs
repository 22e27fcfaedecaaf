using ActorQuorum.TestKit.Cluster;
using ActorQuorum.TestKit.Searches;

namespace ActorQuorum.AkkaHosting.Tests.Randomized;

/// <summary>Ordinary events cost no replica its readiness or its locks, and each real loss of a lock is logged with its cause.</summary>
public sealed class LockAndSettingSearchTests
{
    private static readonly SearchOptions s_options = new() { Seeds = 5, Duration = TimeSpan.FromSeconds(5) };

    [Fact]
    [Trait("Length", "medium")]
    public void A_holder_keeps_its_locks_through_a_short_stall() => Run(episodes => episodes.StallBriefly());

    [Fact]
    [Trait("Length", "medium")]
    public void A_setting_can_change_its_type() => Run(episodes => episodes.ChangeSettingType());

    [Fact]
    [Trait("Length", "medium")]
    public void Each_lost_lock_is_logged_once_with_its_cause() => Run(episodes => episodes.LoseLocks());

    private static void Run(Action<LockAndSettingEpisodes> episode) => FaultSearch.Run((SimulatedCluster cluster, SeededFaults faults) =>
    {
        var episodes = new LockAndSettingEpisodes(cluster);
        episodes.AddHost();
        episodes.AddHost();
        faults.Run();
        cluster.RunFor(TimeSpan.FromSeconds(15));
        episode(episodes);
    }, s_options);
}
