namespace ActorQuorum.Voting.Tests.Nodes;

/// <summary>A master that continues in a higher epoch is not a new master.</summary>
[Trait("Row", "QC-9")]
public sealed class TenureTests : IAsyncLifetime
{
    private readonly VotingNetwork _network = new();

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await _network.StopAsync();

    [SkippableFact]
    [Trait("Length", "medium")]
    public async Task A_returning_slave_does_not_make_the_master_run_its_script_again()
    {
        Skip.IfNot(OperatingSystem.IsLinux(), "The test needs a POSIX shell, and broadcasts on the loopback interface.");
        using var shell = new ScriptDirectory();
        var log = shell.GetPath("log");
        var up = shell.Write("up", $"#!/bin/sh\necho \"up $ACTORQUORUM_EPOCH\" >> '{log}'\n");
        var down = shell.Write("down", $"#!/bin/sh\necho \"down $ACTORQUORUM_EPOCH\" >> '{log}'\n");
        var optionsOfB = _network.CreateOptions("B") with { DataDirectory = shell.GetPath("b") };
        var a = await _network.StartAsync(_network.CreateOptions("A") with { Roles = new() { OnLeader = up, OnFollower = down } });
        await VotingNetwork.UntilMasterAsync(a);
        await VotingNetwork.UntilAsync(() => File.Exists(log) && File.ReadAllText(log).EndsWith('\n'), "on-leader has run");
        var b = await _network.StartAsync(optionsOfB);
        await VotingNetwork.UntilMasterAsync(a, b);
        var c = await _network.StartAsync("C");
        await VotingNetwork.UntilMasterAsync(a, b, c);
        await _network.UntilCountedAsync(3, c);
        var epoch = a.Status.Epoch;

        await b.StopAsync();
        var restarted = await _network.StartAsync(optionsOfB);
        await VotingNetwork.UntilAsync(() => a.Status.Epoch > epoch, "the master continues in a higher epoch");
        await VotingNetwork.UntilMasterAsync(a, restarted, c);
        await a.StopAsync();

        var scriptLog = await File.ReadAllLinesAsync(log);
        scriptLog.Length.ShouldBe(2, string.Join("\n", _network.Loggers.Lines));
        scriptLog[0].ShouldStartWith("up ");
        scriptLog[1].ShouldBe($"down {a.Status.Epoch}");
        _network.Loggers.Lines.Count(line => line.Contains(": A set A as new master", StringComparison.Ordinal)).ShouldBe(1);
    }
}
