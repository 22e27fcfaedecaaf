using ActorQuorum.Commands;
using ActorQuorum.Configuration;
using ActorQuorum.Etcd;
using Google.Protobuf;
using Microsoft.Extensions.Logging.Abstractions;

namespace ActorQuorum.Tests.RoleScripting;

[Trait("Row", "QC-9")]
public sealed class RoleScriptNodeTests : IDisposable
{
    private readonly ScriptDirectory _shell = new();

    public void Dispose() => _shell.Dispose();

    [SkippableFact]
    public async Task A_node_runs_its_scripts_when_it_becomes_leader_and_when_it_stops()
    {
        Skip.If(OperatingSystem.IsWindows(), "These scripts are for a POSIX shell.");
        var log = _shell.GetPath("log");
        var note = $"echo \"$0 $ACTORQUORUM_ROLE $ACTORQUORUM_LEADER $ACTORQUORUM_TERM\" | sed 's:.*/::' >> '{log}'\n";
        await using var node = await StartAsync(new()
        {
            OnLeader = _shell.Write("up", "#!/bin/sh\n" + note), OnFollower = _shell.Write("down", "#!/bin/sh\nsleep 0.3\n" + note),
        });
        await Eventually.ShouldBeAsync(() => node.Status.Role == Role.Leader, "the node is the leader");
        var term = node.Status.Term;
        await Eventually.ShouldBeAsync(() => File.Exists(log), "the on-leader script ran");

        await node.StopAsync().InTime();

        (await File.ReadAllLinesAsync(log)).ShouldBe([$"up leader n1 {term}", $"down follower  {term}"]);
    }

    [SkippableFact]
    [Trait("Row", "CO-4")]
    public async Task A_node_that_goes_solo_runs_both_scripts()
    {
        Skip.If(OperatingSystem.IsWindows(), "These scripts are for a POSIX shell.");
        var log = _shell.GetPath("log");
        var note = $"echo \"$0 $ACTORQUORUM_ROLE $ACTORQUORUM_TERM\" | sed 's:.*/::' >> '{log}'\n";
        var roles = new RoleOptions
        {
            OnLeader = _shell.Write("up", "#!/bin/sh\n" + note), OnFollower = _shell.Write("down", "#!/bin/sh\n" + note),
        };
        await using var node = await StartAsync(roles, _shell.GetPath("data"));
        await Eventually.ShouldBeAsync(() => File.Exists(log) && node.ScriptsEnded.IsCompleted, "the on-leader script ran");
        var term = node.Status.Term;

        await node.SoloAsync().InTime();
        await Eventually.ShouldBeAsync(() => File.ReadAllLines(log).Length == 3, "both scripts ran");

        (await File.ReadAllLinesAsync(log)).ShouldBe([$"up leader {term}", $"down follower {term}", $"up leader {node.Status.Term}"]);
        node.Status.Term.ShouldBeGreaterThan(term);
    }

    [SkippableFact]
    public async Task A_hanging_script_delays_no_request()
    {
        Skip.If(OperatingSystem.IsWindows(), "These scripts are for a POSIX shell.");
        var hanging = _shell.Write("hanging", "");
        await using var node = await StartAsync(
            new() { OnLeader = _shell.Write("up", $"#!/bin/sh\nwhile [ -e '{hanging}' ]; do sleep 0.1; done\n") });
        await Eventually.ShouldBeAsync(() => !node.ScriptsEnded.IsCompleted, "the script runs");

        (await node.ProposeAsync(Command.Encode(CommandKind.Put, new PutRequest { Key = ByteString.CopyFromUtf8("k") })))
            .IsSuccess.ShouldBeTrue();

        node.ScriptsEnded.IsCompleted.ShouldBeFalse();
        File.Delete(hanging);
    }

    [Fact]
    public async Task A_node_does_not_start_if_a_script_is_missing()
    {
        var missing = _shell.GetPath("missing");
        (await Should.ThrowAsync<IOException>(() => StartAsync(new() { OnFollower = missing })))
            .Message.ShouldStartWith($"on-follower: the script {missing} does not exist");
    }

    private static Task<QuorumNode> StartAsync(RoleOptions roles, string? dataDirectory = null)
    {
        var (peer, client) = (Loopback.FreeAddress(), Loopback.FreeAddress());
        return QuorumNode.StartAsync(
            new NodeOptions
            {
                Name = "n1", ClusterName = "shop", Members = [new("n1", peer, client)], Roles = roles,
                DataDirectory = dataDirectory ?? "unused", Storage = dataDirectory is null ? StorageKind.Memory : StorageKind.Disk,
            },
            NullLoggerFactory.Instance);
    }
}
