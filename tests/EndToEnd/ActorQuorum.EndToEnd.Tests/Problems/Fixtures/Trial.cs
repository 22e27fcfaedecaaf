using ActorQuorum.EndToEnd.Tests.Harness;
using ActorQuorum.Platform;
using ActorQuorum.Replicas;

namespace ActorQuorum.EndToEnd.Tests.Problems.Fixtures;

/// <summary>The run of one row, on its own cluster.</summary>
internal sealed class Trial(ProblemRow row) : IAsyncDisposable
{
    private const int ShownLogLines = 25;

    private RealCluster? _cluster;
    private ProblemViews? _seen;

    public IReadOnlyList<Machine> Machines { get; private set; } = [];

    public Machine N1 => Machines[0];

    public Machine N2 => Machines[1];

    public Machine N3 => Machines[2];

    public string GetPath(string name) => Path.Combine(_cluster!.Folder, name).Replace('\\', '/');

    public async Task RunAsync()
    {
        try
        {
            await row.Scenario(this);
            await _seen.ShouldNotBeNull("the scenario has not looked at its problem").ShouldClearAsync();
        }
        catch (Exception e)
        {
            throw new InvalidOperationException($"{e.Message}\n{string.Join('\n', Machines.Select(DescribeLog))}", e);
        }
    }

    /// <summary>Writes the members' files, but starts nobody.</summary>
    public void Create(int members, string settings = "")
    {
        var election = members > 1 ? RealCluster.SteadyLeader : "actorquorum.election.timeout = 1s\n";
        _cluster = new(members, $"{election}actorquorum {{ {settings} }}");
        Machines = [.. _cluster.Nodes.Select(member => new Machine(member))];
    }

    public Task StartAsync(int members, string settings = "")
    {
        Create(members, settings);
        return StartAsync();
    }

    /// <summary>Starts all members with n1 as their leader, and checks that they are healthy and do not have the problem.</summary>
    public async Task StartAsync()
    {
        foreach (var machine in Machines) await machine.StartAsync();
        await Poll.UntilAsync("all members follow n1", () =>
        {
            Machines.Skip(1).FirstOrDefault(machine => machine.Node.IsLeader)?.Node.Actors.HandOver(N1.Node.Status.Self.Id);
            return Machines.All(IsSettled);
        });
        foreach (var machine in Machines) await SeeNothingAsync(machine);
    }

    public async Task StopAsync()
    {
        foreach (var machine in Machines.Reverse()) await machine.StopAsync();
    }

    /// <summary>Waits until a member is healthy, and does not have the problem. A slow start can cause some kinds for a moment.</summary>
    public async Task SeeNothingAsync(Machine machine)
    {
        await WaitUntilHealthyAsync(machine);
        await Poll.UntilAsync("the problem is absent before its cause", async () => !await IsReportedAsync(machine));
    }

    public Task WaitUntilHealthyAsync(Machine machine) => new ProblemViews(machine, row).WaitForProbesAsync(Severity.Warning);

    public Task WaitForProblemAsync(Machine machine) => ApproachAsync(machine, () => Task.CompletedTask);

    /// <summary>Repeats a step that brings a member closer to the problem, until the member reports it.</summary>
    public Task ApproachAsync(Machine machine, Func<Task> step) => Poll.UntilAsync("the problem is reported", async () =>
    {
        await step();
        return await IsReportedAsync(machine);
    });

    /// <summary>Checks that a member shows the problem everywhere. The problem must clear there after the scenario.</summary>
    public Task SeeAsync(Machine machine)
    {
        _seen = new(machine, row);
        return _seen.ShouldShowAsync();
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var machine in Machines) await machine.DisposeAsync();
        if (_cluster is not null) await _cluster.DisposeAsync();
    }

    private static string DescribeLog(Machine machine) =>
        $"--- {machine.Member.Name}\n{string.Join('\n', machine.Log.Split('\n').TakeLast(ShownLogLines))}";

    private bool IsSettled(Machine machine) =>
        machine.Node.Status is { CanVote: true, FeatureLevel: FeatureLevel.Current } status && status.Leader == N1.Node.Status.Self.Id
        && machine.Node.View.HasCaughtUp;

    private async Task<bool> IsReportedAsync(Machine machine) => await new ProblemViews(machine, row).FindAsync() is not null;
}
