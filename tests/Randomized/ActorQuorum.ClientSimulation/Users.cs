using ActorQuorum.Commands;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.StateMachine.Auth;
using ActorQuorum.StateMachine.Auth.Stored;
using ActorQuorum.TestKit.Cluster;
using Google.Protobuf;
using Kind = ActorQuorum.StateMachine.Auth.Stored.AuthChange.Types.Kind;

namespace ActorQuorum.ClientSimulation;

/// <summary>The operator who enables authentication, and changes the services' password together with their settings.</summary>
internal sealed class Users(SimulatedCluster cluster)
{
    private const string Root = "root";

    /// <summary>Null while authentication is disabled.</summary>
    public string? Name { get; private set; }

    public string Password { get; private set; } = "secret";

    private ByteString Hash => ByteString.CopyFrom(PasswordHash.Create(Password, iterations: 1));

    public void Enable()
    {
        Change(new() { Kind = Kind.AddUser, User = Root, Secret = Hash });
        Change(new() { Kind = Kind.GrantRole, User = Root, Role = Root });
        Change(new() { Kind = Kind.Enable, Secret = ByteString.CopyFrom(new byte[32]) });
        Name = Root;
    }

    public void ChangePassword()
    {
        Password += "!";
        Change(new() { Kind = Kind.SetPassword, User = Root, Secret = Hash });
    }

    private void Change(AuthChange change)
    {
        var command = Command.Encode(CommandKind.Auth, change, Caller.Process);
        var request = cluster.Send(cluster.RunUntilLeader(), RequestKind.Command, Consistency.Linearizable, command);
        cluster.RunUntilEnded(request);
        if (request.Result is not { IsSuccess: true }) throw new InvalidOperationException(request.Message ?? request.Result?.Error);
    }
}
