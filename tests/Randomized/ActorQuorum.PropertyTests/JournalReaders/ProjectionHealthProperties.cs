using ActorQuorum.Stores;
using ActorQuorum.Tests.Models;
using static ActorQuorum.PropertyTests.JournalReaders.VirtualTime;

namespace ActorQuorum.PropertyTests.JournalReaders;

/// <summary>
/// Injects faults into a projection in random order. Every replica must report each fault while it lasts, and the read model must get each
/// event once.
/// </summary>
internal sealed class ProjectionHealthProperties(Random random, QuorumStore store, ModelJournal journal)
{
    private const string Name = ProjectionFleet.Name;

    private readonly ProjectionFleet _fleet = new(random, store, journal);

    [PropertyTest("projection-health", seeds: 5)]
    public static void Each_fault_is_reported_while_it_lasts_and_each_event_is_handled_once(ulong seed) =>
        Simulate(seed, program => new ProjectionHealthProperties(program.Random, program.Store, new(program.Random)).RunAsync());

    private async Task RunAsync()
    {
        Func<Task>[] episodes = [PoisonAsync, PoisonAsync, HangAsync, CutAsync, CatchUpAsync, MeetOlderAsync, RollOutAsync, CollideAsync];
        random.Shuffle(episodes);
        await _fleet.JoinAsync();
        foreach (var episode in episodes)
        {
            if (random.OneIn(8)) await journal.GrowAsync();
            if (_fleet.Members.Count <= random.Next(3)) await _fleet.JoinAsync();
            await _fleet.WriteAsync();
            await _fleet.CheckHealthyAsync();
            _fleet.Log.Clear();
            await episode();
            await _fleet.CheckHealthyAsync();
            _fleet.OnEvent = null;
        }

        await _fleet.LeaveAllAsync();
        await WithinAsync(1, () => journal.Clusters.TrueForAll(cluster => cluster.Watches == 0), () => "all watches end");
    }

    private async Task PoisonAsync()
    {
        var way = random.Next(3);
        var chosen = new TaskCompletionSource<ModelEvent>();
        _fleet.OnEvent = async (found, writes, _) =>
        {
            if (found.Event.Manifest != (await chosen.Task).Name) return;
            if (way == 0) throw new IOException("no");
            if (way == 1) writes.WhenPresent("never");
            else foreach (var number in Enumerable.Range(0, 200)) writes.Put($"many{number}", "");
        };
        var events = await _fleet.WriteAsync(tag: "t");
        var poison = random.Pick(events);
        chosen.SetResult(poison);
        await PassAsync(way == 1 ? 18 : ProjectionFleet.MaxLagSeconds + 1);
        await _fleet.CheckProblemAsync("It fails");
        var named = $"event {poison.Number} of '{poison.Id}'";
        _fleet.Members.Count(member => member.Status.Problem!.Text.Contains(named, StringComparison.Ordinal)).ShouldBe(1);
        _fleet.Members.Count(member => member.Status.IsLate).ShouldBe(1);
        _fleet.Log.Count.ShouldBeInRange(1, 60);
        await _fleet.CheckViewAsync(events.SkipWhile(next => next != poison));
        if (random.OneIn(2)) await journal.DeleteToAsync(poison);
        var report = await _fleet.Admin.DescribeAsync(Name, default);
        report.Next.ShouldNotBeNull().Event.Manifest.ShouldBe(poison.Name);
        report.Clusters.ShouldAllBe(stored => stored.Problem.Length > 0);
        var (id, number) = random.Pick((poison.Id, poison.Number - 1), ("other", poison.Number));
        (await WaitForErrorAsync(_fleet.Admin.SkipAsync(Name, id, number, default))).ShouldBe(QuorumError.Refused);
        await _fleet.Admin.SkipAsync(Name, poison.Id, poison.Number, default);
        _fleet.Expected.Remove(poison);
    }

    private async Task HangAsync()
    {
        var released = new TaskCompletionSource();
        _fleet.OnEvent = (_, _, abort) => released.Task.WaitAsync(abort);
        var events = await _fleet.WriteAsync(tag: "t");
        await PassAsync(ProjectionFleet.MaxLagSeconds - 1);
        _fleet.Members.ShouldAllBe(member => member.Status.Problem == null && !member.Status.IsLate);
        await _fleet.CheckProblemAsync("MaxLag");
        var leaving = _fleet.LeaveAllAsync();
        await PassAsync(random.Next(1, 19));
        leaving.IsCompleted.ShouldBeFalse("a batch has 20 seconds to end");
        if (random.OneIn(2)) released.SetResult();
        await leaving;
        var unhandled = events.Skip(released.Task.IsCompleted ? 1 : 0).ToList();
        if (_fleet.BatchSize == 1 || !released.Task.IsCompleted) await _fleet.CheckViewAsync(unhandled);
        var next = (await _fleet.Admin.DescribeAsync(Name, default)).Next?.Event.Manifest;
        if (!released.Task.IsCompleted) next.ShouldBe(events[0].Name);
        _fleet.Log.ShouldBeEmpty();
        await _fleet.JoinAsync();
        if (!released.Task.IsCompleted) await _fleet.CheckProblemAsync("MaxLag");
        released.TrySetResult();
    }

    private async Task CutAsync()
    {
        var cluster = random.Pick(journal.Clusters);
        if (random.OneIn(2)) cluster.Cut(true);
        else cluster.Silence = PassAsync(15);
        await _fleet.WriteAsync();
        await _fleet.CheckProblemAsync(cluster.IsCutOff ? "cut off" : "not known");
        if (cluster.IsCutOff) _fleet.Log.Count.ShouldBeInRange(_fleet.Members.Count, 2 * _fleet.Members.Count);
        cluster.Cut(false);
        await cluster.Silence;

        // A second outage begins while the workers recover from the first.
        await PassAsync(random.NextDouble());
        cluster.Cut(true);
        await _fleet.WriteAsync();
        await PassAsync(random.NextDouble());
        cluster.Cut(false);
    }

    private async Task CatchUpAsync()
    {
        await _fleet.LeaveAllAsync();
        var id = random.Pick(journal.Ids);
        for (var count = 0; count < 12;) count += (await _fleet.WriteAsync(id, "t")).Count;
        await PassAsync(ProjectionFleet.MaxLagSeconds + 1);
        _fleet.OnEvent = (_, _, abort) => PassAsync(1, abort);
        await _fleet.JoinAsync();
        await PassAsync(_fleet.BatchSize < 6 ? 8 : 2);
        await _fleet.CheckProblemAsync("catching up");
        _fleet.Members[0].Status.IsLate.ShouldBeFalse();
    }

    /// <summary>A process of version 0.11 has no claim. A dead process keeps its old claim until its lease expires.</summary>
    private async Task MeetOlderAsync()
    {
        var isDead = random.OneIn(2);
        var workers = random.Pick("6", "6", "0", "1025", "x");
        await store.PutAsync($"akka-projections/{Name}/processes/!", workers);
        if (isDead) await store.PutAsync($"akka-projections/{Name}/running/!", "\n");
        await PassAsync(ProjectionFleet.MaxLagSeconds + 2);
        await _fleet.CheckProblemAsync(isDead ? "MaxLag" : "too old to register");
        _fleet.Members.ShouldAllBe(member => member.Status.IsLate == isDead && member.Status.Workers <= 4);
        await _fleet.WriteAsync();
        await store.DeleteAsync($"akka-projections/{Name}/running/!");
        await store.DeleteAsync($"akka-projections/{Name}/processes/!");
    }

    private async Task RollOutAsync()
    {
        _fleet.OnEvent = (_, _, abort) => PassAsync(random.NextDouble() / 2, abort);
        for (var round = 0; round < 3; round++)
        {
            for (var count = random.Next(5); count > 0; count--) await _fleet.WriteAsync();
            await _fleet.JoinAsync();
            await _fleet.LeaveAsync(random.Pick(_fleet.Members));
        }

        _fleet.OnEvent = null;
        _fleet.Log.ShouldBeEmpty();
    }

    /// <summary>A short conflict is no error, and neither is a batch whose writes fit only in parts.</summary>
    private async Task CollideAsync()
    {
        var conflict = PassAsync(random.Next(4));
        _fleet.OnEvent = async (found, writes, _) =>
        {
            if (!conflict.IsCompleted) writes.WhenPresent("never");
            for (var number = 0; number < 70; number++) writes.Delete($"{found.Event.Manifest}/{number}");
        };
        await _fleet.WriteAsync(tag: "t");
        await PassAsync(5);
        _fleet.Log.ShouldBeEmpty();
    }
}
