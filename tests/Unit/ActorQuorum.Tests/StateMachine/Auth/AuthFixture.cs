using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.StateMachine;
using ActorQuorum.StateMachine.Auth;
using ActorQuorum.StateMachine.Auth.Stored;
using Google.Protobuf;
using Kind = ActorQuorum.StateMachine.Auth.Stored.AuthChange.Types.Kind;

namespace ActorQuorum.Tests.StateMachine.Auth;

/// <summary>A store with users. <c>root</c> has the password hash 1, other users have the hash 2.</summary>
internal sealed class AuthFixture
{
    private long _index;

    public KeyValueStore Store { get; } = new();

    public AuthState State => Store.View.Auth;

    public static AuthFixture Enabled()
    {
        var fixture = new AuthFixture();
        fixture.Add("root", [1]);
        fixture.MustApply(new AuthChange { Kind = Kind.GrantRole, User = "root", Role = "root" });
        fixture.MustApply(new AuthChange { Kind = Kind.Enable, Secret = ByteString.CopyFrom(7, 7, 7) });
        return fixture;
    }

    /// <summary>Parses a line such as <c>user add alice</c> or <c>role grant r a b 2</c> into a change.</summary>
    public static AuthChange Parse(string line)
    {
        var words = line.Split(' ');
        string At(int index) => index < words.Length ? words[index].Replace("''", "", StringComparison.Ordinal) : "";
        return (words[0], At(1)) switch
        {
            ("enable", _) => new() { Kind = Kind.Enable },
            ("disable", _) => new() { Kind = Kind.Disable },
            ("user", "add") => new() { Kind = Kind.AddUser, User = At(2) },
            ("user", "delete") => new() { Kind = Kind.DeleteUser, User = At(2) },
            ("user", "password") => new() { Kind = Kind.SetPassword, User = At(2), Secret = ByteString.CopyFromUtf8("new") },
            ("user", "grant") => new() { Kind = Kind.GrantRole, User = At(2), Role = At(3) },
            ("user", "revoke") => new() { Kind = Kind.RevokeRole, User = At(2), Role = At(3) },
            ("role", "add") => new() { Kind = Kind.AddRole, Role = At(2) },
            ("role", "delete") => new() { Kind = Kind.DeleteRole, Role = At(2) },
            ("role", "grant") => new() { Kind = Kind.GrantPermission, Role = At(2), Permission = Permission(At(3), At(4), At(5)) },
            ("role", "revoke") => new() { Kind = Kind.RevokePermission, Role = At(2), Permission = Permission(At(3), At(4), "") },
            _ => throw new ArgumentException(line),
        };
    }

    public CommandResult Apply(AuthChange change, Caller caller) => Store.Apply(++_index, Command.Encode(CommandKind.Auth, change, caller));

    public CommandResult Apply(CommandKind kind, IMessage request, Caller caller) =>
        Store.Apply(++_index, Command.Encode(kind, request, caller));

    public void MustApply(AuthChange change) => Apply(change, Caller.Process).Error.ShouldBeNull();

    public void MustApply(params string[] lines) => Array.ForEach(lines, line => MustApply(Parse(line)));

    public void Add(string user, byte[] hash) =>
        MustApply(new AuthChange { Kind = Kind.AddUser, User = user, Secret = ByteString.CopyFrom(hash) });

    /// <summary>Adds a user with one role, which has the permissions given as <c>access key end</c>.</summary>
    public Caller Add(string user, params (KeyAccess Access, string Key, string End)[] permissions)
    {
        Add(user, [2]);
        MustApply($"role add {user}", $"user grant {user} {user}");
        foreach (var (access, key, end) in permissions)
            MustApply(new AuthChange { Kind = Kind.GrantPermission, Role = user, Permission = Permission(key, end, $"{(int)access}") });
        return GetCaller(user);
    }

    public Caller GetCaller(string user) => State.Users[user].ToCaller();

    public CommandResult Put(string key, Caller caller) =>
        Apply(CommandKind.Put, new PutRequest { Key = ByteString.CopyFromUtf8(key) }, caller);

    private static StoredPermission Permission(string key, string end, string access) => new()
    {
        Key = ByteString.CopyFromUtf8(key), RangeEnd = ByteString.CopyFromUtf8(end), Access = access.Length == 0 ? 0 : access[0] - '0',
    };
}
