using ActorQuorum.Durability.Snapshots;
using ActorQuorum.Formats.Generator.Answers;
using ActorQuorum.Formats.Generator.Application;
using ActorQuorum.Formats.Generator.Scenarios;
using ActorQuorum.Formats.Tests.Harness;
using ActorQuorum.Platform.LocalFiles;
using ActorQuorum.StateMachine;
using ActorQuorum.StateMachine.Auth;

namespace ActorQuorum.Formats.Tests;

/// <summary>Backups from below feature level 12 contain the key that signs login tokens, so their cluster must replace it.</summary>
public sealed class FormerTokenKeyTests
{
    [Fact]
    public async Task An_old_backup_cannot_sign_a_token_for_its_upgraded_cluster()
    {
        using var example = new Example("releases/ed832f23");
        await using var nodes = new ExampleNodes(example) { Configure = Counter.AddTo };
        example.HideThatItIsACopy();
        var users = ReadUsers(example.Backup);
        users.TokenKey.IsEmpty.ShouldBeFalse();
        var formerToken = new AuthTokens(TimeProvider.System).Issue(users, users.Users["root"]);
        var formerSnapshot = example.FindSnapshot("n1");

        await nodes.StartAsync("n1", "n2", "n3");
        await Eventually.ShouldBeAsync(nodes["n1"].IsReadyAsync, "n1 serves reads");

        // A member that restarts without a leader verifies tokens with its snapshot's key.
        await Eventually.ShouldBeAsync(() => !File.Exists(formerSnapshot), "a snapshot replaces the one with the former key");
        await ShouldRejectAsync(nodes["n1"], formerToken);
        await nodes["n1"].LogInAsync("root", Workload.RootPassword);
        await nodes["n1"].CallAsync("auth/user/list");
        await ShouldRejectAsync(nodes["n1"], formerToken);
    }

    private static async Task ShouldRejectAsync(Gateway node, string token)
    {
        node.Token = token;
        (await Should.ThrowAsync<GatewayException>(() => node.CallAsync("auth/user/list"))).Message.ShouldContain("invalid auth token");
    }

    private static AuthState ReadUsers(string backup)
    {
        var store = new KeyValueStore();
        using var reader = new SnapshotReader(LocalFile.OpenRead(backup), backup, withHash: true);
        var restore = store.BeginRestore();
        SnapshotFile.ReadState(reader, restore, values: null, notes: []);
        restore.Install();
        return store.View.Auth;
    }
}
