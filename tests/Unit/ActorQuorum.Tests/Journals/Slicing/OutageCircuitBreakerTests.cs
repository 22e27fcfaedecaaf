using ActorQuorum.Journals.Slicing;
using ActorQuorum.Stores;
using ActorQuorum.Tests.Journals.Fakes;

namespace ActorQuorum.Tests.Journals.Slicing;

/// <summary>A circuit breaker fails the recoveries of an unavailable cluster early, so that other clusters' recoveries can run.</summary>
[Trait("Kind", "gate")]
public sealed class OutageCircuitBreakerTests : VirtualTimeTests
{
    private QuorumError? _error;
    private double _responseSeconds = 0.3;
    private int _requests;
    private int _endpointLookups;

    [Theory]
    [InlineData(QuorumError.NoLeader, true, true)]
    [InlineData(QuorumError.LeaderUnreachable, true, true)]
    [InlineData(QuorumError.TimedOut, true, true)]
    [InlineData(QuorumError.OutcomeUnknown, true, false)]
    [InlineData(QuorumError.Refused, true, false)]
    [InlineData(QuorumError.NoLeader, false, false)]
    public void Only_recoveries_fail_early_and_only_in_an_outage(QuorumError error, bool hasClusters, bool failsEarly) => Run(async () =>
    {
        var cluster = Connect(hasClusters);
        _error = error;
        (await GetErrorAsync(RecoverAsync(cluster))).ShouldBe(error);
        (_endpointLookups > 0).ShouldBe(hasClusters && error != QuorumError.Refused);
        for (var attempt = 0; attempt < 10; attempt++)
        {
            RecoverAsync(cluster).IsFaulted.ShouldBe(failsEarly);
            cluster.Store.Gateway.QueryAsync(default, default, default).IsCompleted.ShouldBeFalse("other reads must be sent");
            await PassAsync(0.1);
        }

        await PassAsync(2);
        _requests = 0;
        await PassAsync(2);
        _requests.ShouldBe(0, "the probes end when no recovery is attempted");
        _error = null;
        await RecoverAsync(cluster);
    });

    [Theory]
    [InlineData(7, false, 32)]
    [InlineData(7, true, 40)]
    [InlineData(2, false, 40)]
    public void Only_32_recoveries_wait_for_a_silent_cluster(int responseSeconds, bool respondsToOthers, int successes) => Run(async () =>
    {
        var cluster = Connect(hasClusters: true);
        _responseSeconds = responseSeconds;
        var recoveries = Enumerable.Range(0, 40).Select(_ => RecoverAsync(cluster)).ToList();
        var writes = Enumerable.Range(0, 40).Select(_ => cluster.UrgentStore.Gateway.ProposeAsync(default, default)).ToList();
        _responseSeconds = 0.01;
        for (var second = 0; second <= responseSeconds; second++)
        {
            await PassAsync(1);
            if (respondsToOthers) await RecoverAsync(cluster);
        }

        recoveries.Count(recovery => recovery.IsCompletedSuccessfully).ShouldBe(successes);
        writes.Count(write => write.IsCompletedSuccessfully).ShouldBe(40);
    });

    private static Task<CommandResult> RecoverAsync(JournalClusterClient cluster) =>
        cluster.UrgentStore.Gateway.QueryAsync(default, default, default);

    private JournalClusterClient Connect(bool hasClusters)
    {
        var links = new ClusterConnections(new Dictionary<string, QuorumStore> { ["first"] = new(new StubGateway(RespondAsync)) });
        return new(new(links, new("j")), new(1, "first", ""), hasClusters) { OnNoResponse = () => _endpointLookups++ };
    }

    private async Task<CommandResult> RespondAsync()
    {
        _requests++;
        await PassAsync(_responseSeconds);
        return _error is { } error ? throw new QuorumException(error, "the cluster fails") : StubGateway.Success;
    }
}
