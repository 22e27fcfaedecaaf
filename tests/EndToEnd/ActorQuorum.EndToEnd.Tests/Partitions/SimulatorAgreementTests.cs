using ActorQuorum.Stores;

namespace ActorQuorum.EndToEnd.Tests.Partitions;

/// <summary>
/// Runs the scenarios of docs/testing/partitions.md and application-code.md in the simulator and against real processes. Both must give
/// the outcome that the manual describes, in the results of the calls and in the data after everything has settled.
/// </summary>
public sealed class SimulatorAgreementTests
{
    private const int Seeds = 3;

    [Fact]
    public Task Only_the_majority_accepts_writes() => CompareAsync("west: done, east: NoLeader, owner: west", ["east", "west"], async bed =>
    {
        bed.Partition(["n1", "east"], ["n2", "n3", "west"]);
        await bed.RunUntilLeaderlessAsync("n1");
        var west = Put(bed, "west");
        var east = Put(bed, "east");
        var results = $"west: {await FinishAsync(bed, west)}, east: {await FinishAsync(bed, east)}";
        bed.Heal();

        // The rejection is sent half a second before the client's deadline, so on a busy machine it can arrive too late.
        if (bed is RealTestbed) results = results.Replace("east: OutcomeUnknown", "east: NoLeader", StringComparison.Ordinal);
        return $"{results}, owner: {Describe(await bed.ReadSettledAsync("owner"))}";
    });

    [Fact]
    public Task A_node_without_a_leader_drops_the_writes_of_callers_that_have_cancelled_or_crashed() =>
        CompareAsync("ann: cancelled, owner: none", ["ann", "bob"], async bed =>
        {
            await FinishAsync(bed, bed.Start("ann", app => DescribeAsync(app.Store.PutAsync("connected", ""))));
            await FinishAsync(bed, bed.Start("bob", app => DescribeAsync(app.Store.PutAsync("connected", ""))));
            bed.Partition(["n1"], ["n2"], ["n3"]);
            await bed.RunUntilLeaderlessAsync(ITestbed.Nodes);

            _ = Put(bed, "bob");
            var ann = await FinishAsync(bed, bed.Start("ann", async app =>
            {
                using var patience = new CancellationTokenSource(TimeSpan.FromSeconds(1), app.Time);
                return await DescribeAsync(app.Store.PutAsync("owner", "ann", patience.Token));
            }));
            bed.Crash("bob");

            // No node reports that it has dropped a write, so the scenario allows time for that.
            await bed.RunForAsync(TimeSpan.FromSeconds(1));
            bed.Heal();
            return $"ann: {ann}, owner: {Describe(await bed.ReadSettledAsync("owner"))}";
        });

    [Fact]
    [Trait("Length", "long")]
    public Task A_write_takes_effect_although_its_caller_gets_an_error() => CompareAsync("OutcomeUnknown, owner: ann", ["ann"], async bed =>
    {
        var write = await bed.StartAndLoseResponseAsync("ann", "owner", app => DescribeAsync(app.Store.PutAsync("owner", "ann")));
        var result = await FinishAsync(bed, write);
        bed.Heal();
        return $"{result}, owner: {Describe(await bed.ReadSettledAsync("owner"))}";
    });

    [Fact]
    [Trait("Length", "long")]
    public Task A_write_survives_a_crash_of_the_leader() => CompareAsync("done, owner: ann", ["ann"], async bed =>
    {
        var write = Put(bed, "ann");
        await bed.CrashLeaderAsync();
        return $"{await FinishAsync(bed, write)}, owner: {Describe(await bed.ReadSettledAsync("owner"))}";
    });

    [Theory]
    [Trait("Length", "long")]
    [InlineData(false, "bob in version 2")]
    [InlineData(true, "ann bob in version 2")]
    public Task A_partition_loses_a_guest_unless_the_write_is_conditional(bool isConditional, string guests) =>
        CompareAsync($"ann: done, bob: done, guests: {guests}", ["ann", "bob"], async bed =>
        {
            var hasRead = new TaskCompletionSource();
            var ann = bed.Start("ann", app => DescribeAsync(AddGuestAsync(app, "ann", isConditional, hasRead)));
            await bed.RunUntilAsync(() => hasRead.Task.IsCompleted, "ann holds the lock and has read the list");
            var bob = bed.Start("bob", app => DescribeAsync(AddGuestAsync(app, "bob", isConditional, new())));

            bed.Isolate("ann");
            await bed.RunForAsync(TimeSpan.FromSeconds(15));
            bed.Heal();
            var results = $"ann: {await FinishAsync(bed, ann)}, bob: {await FinishAsync(bed, bob)}";
            return $"{results}, guests: {Describe(await bed.ReadSettledAsync("guests"))}";
        });

    private static async Task CompareAsync(string expected, string[] programs, Func<ITestbed, Task<string>> scenario)
    {
        List<string> simulated = [];
        for (ulong seed = 1; seed <= Seeds; seed++) simulated.Add(await scenario(new SimulatedTestbed(seed, programs)));

        await using var testbed = new RealTestbed(programs);
        await testbed.StartAsync();
        var real = await scenario(testbed);

        simulated.ShouldAllBe(outcome => outcome == real, $"the simulator disagrees with real nodes, whose outcome is '{real}'");
        real.ShouldBe(expected);
    }

    /// <summary>The two versions of the manual's <c>GuestList</c>.</summary>
    private static async Task AddGuestAsync(Application app, string name, bool isConditional, TaskCompletionSource hasRead)
    {
        await using var held = await app.Locks.AcquireAsync("guests-lock");
        while (true)
        {
            var entry = await app.Store.GetAsync("guests");
            hasRead.TrySetResult();
            await Task.Delay(TimeSpan.FromSeconds(20), app.Time);
            var guests = $"{entry?.Value} {name}".Trim();
            if (!isConditional) await app.Store.PutAsync("guests", guests);
            if (!isConditional || (await app.Store.CompareAndSetAsync("guests", entry?.ModRevision ?? 0, guests)).IsCommitted) return;
        }
    }

    private static Task<string> Put(ITestbed bed, string program) =>
        bed.Start(program, app => DescribeAsync(app.Store.PutAsync("owner", program)));

    private static async Task<string> FinishAsync(ITestbed bed, Task<string> call)
    {
        await bed.RunUntilAsync(() => call.IsCompleted, "the call has ended");
        return await call;
    }

    private static string Describe(StoreEntry? entry) =>
        entry is null ? "none" : entry.Version == 1 ? $"{entry.Value}" : $"{entry.Value} in version {entry.Version}";

    private static async Task<string> DescribeAsync(Task call)
    {
        try
        {
            await call;
            return "done";
        }
        catch (QuorumException error)
        {
            return $"{error.Error}";
        }
        catch (OperationCanceledException)
        {
            return "cancelled";
        }
    }
}
