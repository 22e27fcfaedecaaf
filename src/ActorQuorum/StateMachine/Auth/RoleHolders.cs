using System.Collections.Immutable;

namespace ActorQuorum.StateMachine.Auth;

/// <summary>An inverted index from each role to its users, so that <see cref="AuthState"/> deletes a role without a scan.</summary>
internal sealed class RoleHolders(ImmutableDictionary<string, ImmutableHashSet<string>> usersByRole)
{
    public static RoleHolders Empty { get; } = new([]);

    public ImmutableHashSet<string> this[string role] => usersByRole.GetValueOrDefault(role, []);

    public RoleHolders With(string user, IEnumerable<string> roles) =>
        roles.Aggregate(this, (holders, role) => holders.Set(role, holders[role].Add(user)));

    public RoleHolders Without(string user, IEnumerable<string> roles) =>
        roles.Aggregate(this, (holders, role) => holders.Set(role, holders[role].Remove(user)));

    public RoleHolders Set(string role, ImmutableHashSet<string> users) =>
        new(users.IsEmpty ? usersByRole.Remove(role) : usersByRole.SetItem(role, users));
}
