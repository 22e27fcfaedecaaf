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
        await using var fixture = await ServerFixture.OpenAsync();
        await fixture.Node.EnableAuthAsync(PasswordHash.Iterations);

        var codes = await Task.WhenAll(Enumerable.Range(0, 200).Select(_ => LogInAsync(fixture, "secret")));

        codes.Distinct().ShouldBe([0]);
    }

    [Fact]
    public async Task A_verified_password_is_remembered_until_it_changes()
    {
        await using var fixture = await ServerFixture.OpenAsync();
        await fixture.Node.EnableAuthAsync();
        (await LogInAsync(fixture, "secret")).ShouldBe(0);

        // With a damaged hash, only a remembered password can match.
        MemoryMarshal.AsMemory(fixture.Node.Auth.Users["root"].PasswordHash).Span[^1] ^= 1;
        (await LogInAsync(fixture, "wrong")).ShouldBe(3);
        (await LogInAsync(fixture, "secret")).ShouldBe(0);

        await fixture.Node.SetPasswordAsync("other");
        (await LogInAsync(fixture, "secret")).ShouldBe(3);
        (await LogInAsync(fixture, "other")).ShouldBe(0);
    }

    [Theory]
    [InlineData(QuorumError.Overloaded, "too many requests")]
    [InlineData(QuorumError.NoLeader, "no leader")]
    [InlineData(QuorumError.TimedOut, "request timed out")]
    [InlineData(QuorumError.Stopped, "server stopped")]
    public async Task A_temporary_failure_of_a_login_is_not_final(QuorumError error, string cause)
    {
        await using var fixture = await ServerFixture.OpenAsync();
        fixture.Node.Failure = new QuorumException(error, "on purpose");
        var reply = await fixture.Client.CallAsync(TestUsers.Authenticate, TestUsers.Root);
        (reply.Code, reply.Message).ShouldBe((14, $"actorquorum: try again: {cause}"));
    }

    [Theory]
    [InlineData(TestUsers.Authenticate)]
    [InlineData(ServerFixture.Watch)]
    [InlineData(ServerFixture.LeaseKeepAlive)]
    public async Task A_lack_of_memory_is_not_final_for_logins_and_streams(string path)
    {
        await using var fixture = await ServerFixture.OpenAsync(new() { ClientMemoryBytes = 1 << 20 });
        for (var i = 0; i < 1 << 10; i++) fixture.Server.Budget.TryReserve(1 << 10).ShouldBeTrue();
        var reply = await fixture.Client.SendAsync(path, WireClient.Frame([]));
        (reply.Code, reply.Message).ShouldBe((14, "actorquorum: try again: too many requests"));
    }

    [Theory]
    [InlineData("UserAdd")]
    [InlineData("UserChangePassword")]
    public async Task A_hashed_password_is_rejected_and_changes_nothing(string method)
    {
        await using var fixture = await ServerFixture.OpenAsync();
        IMessage request = method == "UserAdd"
            ? new AuthUserAddRequest { Name = "alice", HashedPassword = "JDJh" }
            : new AuthUserChangePasswordRequest { Name = "alice", HashedPassword = "JDJh" };
        var reply = await fixture.Client.CallAsync($"/etcdserverpb.Auth/{method}", request);
        (reply.Code, fixture.Node.Requests).ShouldBe((3, 0));
        reply.Message.ShouldStartWith("actorquorum: hashedPassword is not supported");
    }

    private static async Task<int?> LogInAsync(ServerFixture fixture, string password) =>
        (await fixture.Client.CallAsync(TestUsers.Authenticate, new AuthenticateRequest { Name = "root", Password = password })).Code;
}
