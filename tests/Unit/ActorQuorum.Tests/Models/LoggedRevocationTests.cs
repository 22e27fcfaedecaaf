using ActorQuorum.Commands;
using ActorQuorum.Core.Raft.Log;
using ActorQuorum.StateMachine.Auth;
using ActorQuorum.StateMachine.Views;
using ActorQuorum.Tests.StateMachine.Auth;

namespace ActorQuorum.Tests.Models;

/// <summary>Compares a restarted node's users with the states that its log leads to, because any of them may be the current one.</summary>
public sealed class LoggedRevocationTests
{
    private static readonly KeyInterval s_key = new("k"u8.ToArray(), default);

    private static readonly string[] s_changes =
    [
        "user add ann", "user delete ann", "user password ann", "user grant ann ann", "user revoke ann ann", "user grant ann root",
        "user revoke ann root", "role add ann", "role delete ann", "role revoke ann k", "role grant ann k '' 0", "role grant ann k '' 1",
        "role grant ann k '' 2", "role grant ann other",
    ];

    [Theory]
    [InlineData(1)]
    public void A_replaying_node_allows_only_what_every_later_state_allows(int seed)
    {
        var random = new Random(seed);
        for (var trial = 0; trial < 300; trial++) CheckReplay(random, seed);
    }

    private static void CheckReplay(Random random, int seed)
    {
        var fixture = AuthFixture.Enabled();
        fixture.Add("ann", (KeyAccess.ReadWrite, "k", ""));
        var lines = random.Few(6, () => random.Pick(s_changes));
        List<Entry> log = [];
        List<PublishedState> states = [fixture.Store.Publish(0, 1)];
        foreach (var change in lines.Select(AuthFixture.Parse))
        {
            if (random.OneIn(20)) change.Permission = null;
            log.Add(new(log.Count + 1, 1, EntryKind.Command, Command.Encode(CommandKind.Auth, change, Caller.Process)));

            // The state machine skips a duplicate, and rejects the change of a caller who is no longer root.
            if (!random.OneIn(5)) fixture.Apply(change, Caller.Process);
            states.Add(fixture.Store.Publish(log.Count, 1));
        }

        var guard = new StartupAuthGuard(log);
        for (var applied = 0; applied < states.Count; applied++)
        {
            var allowed = ListRights(guard.GetState(states[applied])).ToList();
            var situation = $"seed {seed}, after {applied} of [{string.Join(", ", lines)}]";
            if (applied == log.Count) allowed.ShouldContain("root has role root", situation);
            foreach (var later in states.Skip(applied)) allowed.ShouldBeSubsetOf(ListRights(later.View.Auth), situation);
        }
    }

    private static IEnumerable<string> ListRights(AuthState auth)
    {
        foreach (var user in auth.Users.Values)
        {
            yield return $"{user.Name} exists";
            if (!user.PasswordHash.IsEmpty) yield return $"{user.Name} has password {Convert.ToHexString(user.PasswordHash.Span)}";
            if (auth.Permits(user, KeyAccess.Read, s_key)) yield return $"{user.Name} reads";
            if (auth.Permits(user, KeyAccess.Write, s_key)) yield return $"{user.Name} writes";
            foreach (var role in user.Roles) yield return $"{user.Name} has role {role}";
        }
    }
}
