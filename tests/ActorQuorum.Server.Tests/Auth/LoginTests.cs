using System.Runtime.InteropServices;
using ActorQuorum.Etcd;
using ActorQuorum.StateMachine.Auth;
using Google.Protobuf;

namespace ActorQuorum.Server.Tests.Auth;

/// <summary>etcd's Go client logs in for every stream. It retries only after code 14 with a message that is not one of etcd's.</summary>
public sealed class LoginTests
{
    [Fact]
    [Trait("Length", "medium")]
    public async Task Many_clients_can_log_in_at_once()
    {
        await using var rig = await ServerRig.OpenAsync();
        await rig.Node.EnableAuthAsync(PasswordHash.Iterations);

        var codes = await Task.WhenAll(Enumerable.Range(0, 200).Select(_ => LogInAsync(rig, "secret")));

        codes.Distinct().ShouldBe([0]);
    }

    [Fact]
    public async Task A_verified_password_is_remembered_until_it_changes()
    {
        await using var rig = await ServerRig.OpenAsync();
        await rig.Node.EnableAuthAsync();
        (await LogInAsync(rig, "secret")).ShouldBe(0);

        // With a damaged hash, only a remembered password can match.
        MemoryMarshal.AsMemory(rig.Node.Auth.Users["root"].PasswordHash).Span[^1] ^= 1;
        (await LogInAsync(rig, "wrong")).ShouldBe(3);
        (await LogInAsync(rig, "secret")).ShouldBe(0);

        await rig.Node.SetPasswordAsync("other");
        (await LogInAsync(rig, "secret")).ShouldBe(3);
        (await LogInAsync(rig, "other")).ShouldBe(0);
    }

    [Theory]
    [InlineData(QuorumError.Overloaded, "too many requests")]
    [InlineData(QuorumError.NoLeader, "no leader")]
    [InlineData(QuorumError.TimedOut, "request timed out")]
    [InlineData(QuorumError.Stopped, "server stopped")]
    public async Task A_temporary_failure_of_a_login_is_not_final(QuorumError error, string cause)
    {
        await using var rig = await ServerRig.OpenAsync();
        rig.Node.Failure = new QuorumException(error, "on purpose");
        var reply = await rig.Client.CallAsync(TestUsers.Authenticate, TestUsers.Root);
        (reply.Code, reply.Message).ShouldBe((14, $"actorquorum: try again: {cause}"));
    }

    [Theory]
    [InlineData(TestUsers.Authenticate)]
    [InlineData(ServerRig.Watch)]
    [InlineData(ServerRig.LeaseKeepAlive)]
    public async Task A_lack_of_memory_is_not_final_for_logins_and_streams(string path)
    {
        await using var rig = await ServerRig.OpenAsync(new() { ClientMemoryBytes = 1 << 20 });
        for (var i = 0; i < 1 << 10; i++) rig.Server.Budget.TryTake(1 << 10).ShouldBeTrue();
        var reply = await rig.Client.SendAsync(path, WireClient.Frame([]));
        (reply.Code, reply.Message).ShouldBe((14, "actorquorum: try again: too many requests"));
    }

    [Theory]
    [InlineData("UserAdd")]
    [InlineData("UserChangePassword")]
    public async Task A_hashed_password_is_rejected_and_changes_nothing(string method)
    {
        await using var rig = await ServerRig.OpenAsync();
        IMessage request = method == "UserAdd"
            ? new AuthUserAddRequest { Name = "alice", HashedPassword = "JDJh" }
            : new AuthUserChangePasswordRequest { Name = "alice", HashedPassword = "JDJh" };
        var reply = await rig.Client.CallAsync($"/etcdserverpb.Auth/{method}", request);
        (reply.Code, rig.Node.Requests).ShouldBe((3, 0));
        reply.Message.ShouldStartWith("actorquorum: hashedPassword is not supported");
    }

    private static async Task<int?> LogInAsync(ServerRig rig, string password) =>
        (await rig.Client.CallAsync(TestUsers.Authenticate, new AuthenticateRequest { Name = "root", Password = password })).Code;
}
