using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.StateMachine.Auth;
using ActorQuorum.StateMachine.Auth.Stored;
using Google.Protobuf;
using Kind = ActorQuorum.StateMachine.Auth.Stored.AuthChange.Types.Kind;

namespace ActorQuorum.Server.Tests.Auth;

internal static class TestUsers
{
    public const string Authenticate = "/etcdserverpb.Auth/Authenticate";

    public static AuthenticateRequest Root => new() { Name = "root", Password = "secret" };

    /// <summary>Adds <see cref="Root"/>, and enables authentication. By default, the password is quick to verify.</summary>
    public static async Task EnableAuthAsync(this IQuorumNode node, int iterations = 1)
    {
        await node.ChangeAsync(new() { Kind = Kind.AddUser, User = "root", Secret = Hash(Root.Password, iterations) });
        await node.ChangeAsync(new() { Kind = Kind.GrantRole, User = "root", Role = "root" });
        await node.ChangeAsync(new() { Kind = Kind.Enable, Secret = ByteString.CopyFrom(1) });
    }

    /// <summary>Changes the password of root, which invalidates its tokens.</summary>
    public static Task SetPasswordAsync(this IQuorumNode node, string password) =>
        node.ChangeAsync(new() { Kind = Kind.SetPassword, User = "root", Secret = Hash(password, iterations: 1) });

    private static ByteString Hash(string password, int iterations) => ByteString.CopyFrom(PasswordHash.Create(password, iterations));

    public static async Task ChangeAsync(this IQuorumNode node, AuthChange change) =>
        (await node.ProposeAsync(Command.Encode(CommandKind.Auth, change, Caller.Process)).InTime()).Error.ShouldBeNull();
}
