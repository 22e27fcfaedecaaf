using ActorQuorum.Journals.Projections;
using ActorQuorum.Scheduling;
using ActorQuorum.Stores;
using ActorQuorum.Tests.Models;
using static ActorQuorum.PropertyTests.JournalReaders.VirtualTime;

namespace ActorQuorum.PropertyTests.JournalReaders;

/// <summary>
/// Replicas of a projection start and stop despite outages and lost responses. Their slices must be reassigned at once, and the last
/// replica must report its position.
/// </summary>
internal sealed class ProjectionRebalanceProperties(Random random, QuorumStore store)
{
    private const string Name = ProjectionFleet.Name;

    private readonly ModelJournal _journal = new(random);
    private int _lostClaims;

    [PropertyTest("projection-rebalancing", seeds: 3)]
    public static void Slices_are_reassigned_promptly_when_replicas_start_and_stop(ulong seed) =>
        Simulate(seed, program => new ProjectionRebalanceProperties(program.Random, program.Store).RunAsync());

    private async Task RunAsync()
    {
        var fleet = new ProjectionFleet(random, store.WithGatewayDecorator(inner => new Gateway(this, inner)), _journal);
        await StopEarlyAsync();
        _journal.Cut(true);
        await store.PutAsync($"akka-projections/{Name}/running/~dead", "\n");
        _lostClaims = random.Next(1, 3);
        var joining = fleet.JoinAsync();
        await fleet.CheckProblemAsync("cut off");
        _journal.Cut(false);
        await PassAsync(2);
        joining.IsCompleted.ShouldBeFalse("the other process has not confirmed its claim");
        await store.DeleteAsync($"akka-projections/{Name}/running/~dead");
        await joining;
        await fleet.CheckHealthyAsync();

        for (var round = 0; round < 3; round++)
        {
            await fleet.JoinAsync();
            await RequireHandoverAsync(fleet);
            await fleet.LeaveAsync(random.Pick(fleet.Members));
            await RequireHandoverAsync(fleet);
        }

        await fleet.WriteAsync(tag: "t");
        await PassAsync(0.3);
        await fleet.CheckViewAsync();
        await fleet.LeaveAllAsync();
        var report = await fleet.Admin.DescribeAsync(Name, default);
        report.Next.ShouldBeNull();
        (report.Clusters[0].IsIdle, report.Clusters[0].Problem).ShouldBe((true, ""));
    }

    /// <summary>The processes also take a step each second, but a handover must not wait for that.</summary>
    private static async Task RequireHandoverAsync(ProjectionFleet fleet)
    {
        await PassAsync(0.7);
        fleet.Members.Sum(member => member.Status.Workers).ShouldBe(fleet.Members[^1].Workers);
        foreach (var member in fleet.Members) member.Status.Lag.ShouldBe(TimeSpan.Zero);
    }

    private async Task StopEarlyAsync()
    {
        _journal.Cut(true);
        using var stop = new CancellationTokenSource(TimeSpan.FromSeconds(random.NextDouble()), Scheduler.Time);
        var projection = new ProjectionSettings(Name, _journal.Connect(), store, Tag: null, _ => Task.CompletedTask);
        await new ProjectionProcess(projection, workers: 1, TimeSpan.FromSeconds(10)).RunAsync(stop.Token, default);
        _journal.Requests.ShouldBeLessThan(10);
    }

    private sealed class Gateway(ProjectionRebalanceProperties test, IStoreGateway inner) : IStoreGateway
    {
        public ulong ClusterId => inner.ClusterId;

        public async Task<CommandResult> ProposeAsync(StoreRequest command, CancellationToken cancellationToken)
        {
            var isLost = command.Message.Span.IndexOf("/running/"u8) >= 0 && test._lostClaims-- > 0;
            var result = await inner.ProposeAsync(command, cancellationToken);
            return isLost ? throw new QuorumException(QuorumError.OutcomeUnknown, "the answer is lost") : result;
        }

        public Task<CommandResult> QueryAsync(StoreRequest query, Consistency consistency, CancellationToken cancellationToken) =>
            inner.QueryAsync(query, consistency, cancellationToken);

        public IAsyncEnumerable<StoreChanges> WatchAsync(StoreWatchRequest watch, CancellationToken cancellationToken) =>
            inner.WatchAsync(watch, cancellationToken);
    }
}
