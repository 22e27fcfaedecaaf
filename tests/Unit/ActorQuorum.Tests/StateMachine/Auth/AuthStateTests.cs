using System.Collections.Immutable;
using ActorQuorum.Commands;
using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Platform;
using ActorQuorum.StateMachine.Auth;
using ActorQuorum.StateMachine.Auth.Stored;
using ActorQuorum.StateMachine.Views;
using Google.Protobuf;

namespace ActorQuorum.Tests.StateMachine.Auth;

public sealed class AuthStateTests
{
    private readonly AuthFixture _fixture = new();

    [Theory, AllCombinations]
    public void Deleting_a_role_visits_only_its_current_users(bool isRestored)
    {
        string[] users = ["root", "keeps", "revoked", "recreated", "other"];
        _fixture.MustApply(["role add r", .. users.SelectMany(user => (string[])[$"user add {user}", $"user grant {user} root"])]);
        _fixture.MustApply("user grant keeps r", "user grant revoked r", "user grant recreated r", "enable", "user revoke revoked r");
        _fixture.MustApply("user delete recreated", "user add recreated", "user grant recreated root");
        var state = _fixture.State.WithTokenKey(default);
        if (isRestored) state = AuthState.From(StoredAuth.Parser.ParseFrom(state.Encode()));
        HashSet<string> visited = [];
        foreach (var user in state.Users.Values)
        {
            var recorder = Comparer<string>.Create((left, right) =>
            {
                visited.Add(user.Name);
                return string.CompareOrdinal(left, right);
            });
            typeof(AuthUser).GetProperty(nameof(AuthUser.Roles))!.SetValue(user, user.Roles.WithComparer(recorder));
        }

        visited.Clear();
        var next = state.Apply(AuthFixture.Parse("role delete r"), out _);

        visited.ShouldBe(["keeps"]);
        next.Users.Values.ShouldAllBe(user => user.Roles.Single() == "root");
    }

    [Theory]
    [InlineData("", "enable", "9 etcdserver: root user does not exist")]
    [InlineData("user add root", "enable", "9 etcdserver: root user does not have root role")]
    [InlineData("user add root; user grant root root; enable", "enable", "")]
    [InlineData("", "disable", "")]
    [InlineData("", "user add ''", "3 etcdserver: user name is empty")]
    [InlineData("user add a", "user add a", "9 etcdserver: user name already exists")]
    [InlineData("", "user delete a", "9 etcdserver: user name not found")]
    [InlineData("", "user password a", "9 etcdserver: user name not found")]
    [InlineData("role add r", "user grant a r", "9 etcdserver: user name not found")]
    [InlineData("user add a", "user grant a r", "9 etcdserver: role name not found")]
    [InlineData("user add a; role add r; user grant a r", "user grant a r", "")]
    [InlineData("", "user revoke a r", "9 etcdserver: user name not found")]
    [InlineData("user add a", "user revoke a r", "9 etcdserver: role is not granted to the user")]
    [InlineData("", "role add ''", "3 etcdserver: role name is empty")]
    [InlineData("role add r", "role add r", "9 etcdserver: role name already exists")]
    [InlineData("", "role delete r", "9 etcdserver: role name not found")]
    [InlineData("", "role grant r a", "9 etcdserver: role name not found")]
    [InlineData("role add r", "role grant r ''", "3 etcdserver: invalid auth management")]
    [InlineData("role add r", "role grant r b a", "3 etcdserver: invalid auth management")]
    [InlineData("role add r", "role grant r b \0", "")]
    [InlineData("", "role revoke r a", "9 etcdserver: role name not found")]
    [InlineData("role add r; role grant r a c", "role revoke r a b", "9 etcdserver: permission is not granted to the role")]
    [InlineData("user add root; user grant root root; enable", "user delete root", "3 etcdserver: invalid auth management")]
    [InlineData("user add root; user grant root root; enable", "user revoke root root", "3 etcdserver: invalid auth management")]
    [InlineData("user add root; user grant root root; role add root; enable", "role delete root", "3 etcdserver: invalid auth management")]
    [InlineData("user add root; user grant root root; role add root; enable; disable", "role delete root", "")]
    public void A_change_is_refused_as_in_etcd(string before, string change, string error)
    {
        _fixture.MustApply(before.Split("; ", StringSplitOptions.RemoveEmptyEntries));
        var state = _fixture.State;

        var result = _fixture.Apply(AuthFixture.Parse(change), Caller.Process);

        (result.IsSuccess ? "" : $"{result.Code} {result.Error}").ShouldBe(error);
        if (!result.IsSuccess) _fixture.State.ShouldBeSameAs(state);
    }

    [Fact]
    public void Each_change_increments_the_auth_revision_but_not_the_store_revision()
    {
        _fixture.State.Revision.ShouldBe(1);
        _fixture.MustApply("user add root", "user grant root root", "role add r", "role grant r a", "enable");
        (_fixture.State.Revision, _fixture.Store.Revision).ShouldBe((5, 1));
        _fixture.MustApply("user grant root root", "enable");
        _fixture.State.Revision.ShouldBe(5, "nothing changed");
        _fixture.MustApply("disable");
        _fixture.State.Revision.ShouldBe(6);
    }

    [Fact]
    public void A_deleted_role_is_revoked_from_all_users()
    {
        _fixture.MustApply("role add r", "role add s", "user add a", "user grant a s", "user grant a r");
        _fixture.State.Users["a"].Roles.ShouldBe(["r", "s"]);
        _fixture.MustApply("role delete r");
        _fixture.State.Users["a"].Roles.ShouldBe(["s"]);
    }

    [Fact]
    public void A_permission_for_the_same_range_replaces_the_previous_one()
    {
        _fixture.MustApply("role add r", "role grant r b", "role grant r a c", "role grant r a b", "role grant r a c 2");
        _fixture.State.Roles["r"].Permissions
            .Select(permission => (
                permission.Interval.RangeEnd.Length == 0 ? "b" : $"a{(char)permission.Interval.RangeEnd.Span[0]}", permission.Access))
            .ShouldBe([("ab", KeyAccess.Read), ("ac", KeyAccess.ReadWrite), ("b", KeyAccess.Read)]);
        _fixture.MustApply("role revoke r a c");
        _fixture.State.Roles["r"].Permissions.Count.ShouldBe(2);
    }

    [Fact]
    public void The_size_after_each_change_is_that_of_a_restored_state()
    {
        string[] changes =
        [
            "user add a", "user add b", "user password a", "role add r", "role add s", "role grant r a c", "role grant r a c 2",
            "role grant s k", "user grant a r", "user grant a s", "user grant b r", "user revoke a s", "role revoke s k", "role delete r",
            "user add root", "user grant root root", "enable", "user delete a", "disable",
        ];
        foreach (var change in changes)
        {
            _fixture.MustApply(change);
            _fixture.State.SizeBytes.ShouldBe(AuthState.From(StoredAuth.Parser.ParseFrom(_fixture.State.Encode())).SizeBytes, change);
        }
    }

    [Fact]
    public void Adding_and_granting_a_role_allocates_about_the_same_beside_ten_times_as_many()
    {
        var state = AuthState.Initial.Apply(AuthFixture.Parse("user add a"), out _);
        Add(200);
        var few = Add(20);
        Add(2000);
        Add(20).ShouldBeLessThan(few * 3 / 2);

        long Add(int count)
        {
            var before = GC.GetAllocatedBytesForCurrentThread();
            for (var i = 0; i < count; i++)
            {
                var name = $"r{state.Revision}";
                foreach (var line in (string[])[$"user add {name}", $"role add {name}", $"role grant {name} k", $"user grant a {name}"])
                    state = state.Apply(AuthFixture.Parse(line), out _);
                state.SizeBytes.ShouldBePositive();
            }

            return GC.GetAllocatedBytesForCurrentThread() - before;
        }
    }

    [Fact]
    public void Granting_and_revoking_a_permission_allocates_about_the_same_beside_ten_times_as_many()
    {
        var state = AuthState.Initial.Apply(AuthFixture.Parse("role add r"), out _);
        Grant(200);
        var few = Grant(20);
        Grant(2000);
        Grant(20).ShouldBeLessThan(few * 3 / 2);

        long Grant(int count)
        {
            var before = GC.GetAllocatedBytesForCurrentThread();
            for (var i = 0; i < count; i++)
            {
                foreach (var line in (string[])[$"role grant r k{state.Revision}", "role grant r k5x", "role revoke r k5x"])
                    state = state.Apply(AuthFixture.Parse(line), out _);
            }

            return GC.GetAllocatedBytesForCurrentThread() - before;
        }
    }

    [Theory, AllCombinations]
    public void Permissions_keep_the_order_of_the_previous_release_because_members_compare_it(bool hasImportedDuplicates)
    {
        var random = new Random(1);
        var stored = new StoredRole { Name = "r" };
        for (var key = 10; key < 50; key++)
        {
            for (var access = 0; access < (hasImportedDuplicates ? 3 : 1); access++)
                stored.Permissions.Add(new StoredPermission { Access = access, Key = ByteString.CopyFromUtf8($"k{key}") });
        }

        var state = AuthState.From(new() { Roles = { stored } });
        var expected = ImmutableArray.CreateRange(state.Roles["r"].Permissions);
        for (var step = 0; step < 50; step++)
        {
            var (key, isGrant) = ($"k{random.Next(60)}", random.Next(3) > 0);
            var permission = new KeyPermission(KeyAccess.Write, new(ByteString.CopyFromUtf8(key).Memory, default));
            var change = AuthFixture.Parse($"role {(isGrant ? "grant" : "revoke")} r {key}");
            change.Permission = AuthState.Store(permission);
            state = state.Apply(change, out _);
            expected = expected.RemoveAll(old => old.Interval == permission.Interval);
            if (isGrant) expected = expected.Add(permission).Sort((a, b) => a.Interval.CompareTo(b.Interval));

            state.Roles["r"].Permissions.Select(AuthState.Store).ShouldBe(expected.Select(AuthState.Store));
            state.SizeBytes.ShouldBe(AuthState.From(StoredAuth.Parser.ParseFrom(state.Encode())).SizeBytes);
        }
    }

    [Fact]
    public void A_snapshot_restores_users_and_roles()
    {
        var fixture = AuthFixture.Enabled();
        fixture.Add("alice", (KeyAccess.Write, "a", "b"), (KeyAccess.Read, "c", ""));
        fixture.MustApply("user password alice");

        var restored = StoreHelpers.Restore(StateStream.Of(fixture.Store));

        restored.View.Auth.Encode().ShouldBe(fixture.State.Encode());
        restored.View.Auth.IsEnabled.ShouldBeTrue();
        restored.View.Auth.Users["alice"].CredentialRevision.ShouldBe(fixture.State.Revision);
        ContentDigest.Compute(restored.View).ShouldBe(ContentDigest.Compute(fixture.Store.View));
        fixture.MustApply("user add bob");
        ContentDigest.Compute(restored.View).ShouldNotBe(ContentDigest.Compute(fixture.Store.View));
    }

    [Fact]
    public void Damaged_users_and_roles_change_the_hash_that_members_compare()
    {
        var (one, other, damaged) = (AuthFixture.Enabled(), AuthFixture.Enabled(), AuthFixture.Enabled());
        one.Add("alice", [2]);
        other.Add("alice", [2]);
        damaged.Add("alice", [3]);
        Hash(one).ShouldBe(Hash(other));
        Hash(one).ShouldNotBe(Hash(damaged));

        static ulong? Hash(AuthFixture fixture)
        {
            using var scan = new DigestScan(fixture.Store.View, fixture.Store.Revision);
            return scan.Finish();
        }
    }

    [Fact]
    public void The_first_login_after_an_upgrade_does_not_change_the_hash_that_members_compare()
    {
        var fixture = AuthFixture.Enabled();
        fixture.Store.RaiseLevel(9, FeatureLevel.PrivateTokenKey);
        var before = fixture.Store.View;

        fixture.MustApply(new AuthChange { Kind = AuthChange.Types.Kind.SetTokenKey, Secret = ByteString.CopyFrom(8) });

        (fixture.State.Version, fixture.State.TokenKey.IsEmpty).ShouldBe((before.Auth.Version, false));
        using DigestScan leader = new(before, before.Revision), follower = new(fixture.Store.View, before.Revision);
        follower.Finish().ShouldBe(leader.Finish());
    }

    [Fact]
    public void Each_auth_change_produces_a_new_version()
    {
        var versions = new List<long>();
        string[] changes =
            ["user add root", "user grant root root", "enable", "user add a", "disable", "enable", "disable", "user delete a"];
        foreach (var change in changes)
        {
            _fixture.MustApply(change);
            versions.Add(_fixture.Store.View.Auth.Version);
        }

        versions.ShouldBe(versions.Distinct());
    }

    [Fact]
    public void A_restarted_node_admits_no_client_before_it_knows_whether_authentication_is_enabled()
    {
        var enable = new Entry(2, 1, EntryKind.Command, Command.Encode(CommandKind.Auth, AuthFixture.Parse("enable"), Caller.Process));
        var other = new Entry(3, 1, EntryKind.Command, Command.Encode(CommandKind.Auth, AuthFixture.Parse("user add a"), Caller.Process));
        var started = new StartupAuthGuard([enable, other]);

        AccessRules.CheckRoot(started.GetState(_fixture.Store.Publish(1, 1)), default).ShouldBe(AuthRejection.NoUser);
        started.GetState(_fixture.Store.Publish(2, 1)).ShouldBeSameAs(_fixture.State);
    }

    [Theory]
    [InlineData("user add a", false)]
    [InlineData("enable", true)]
    public void A_restarted_node_knows_that_its_users_are_outdated(string change, bool isLocked)
    {
        var entry = new Entry(2, 1, EntryKind.Command, Command.Encode(CommandKind.Auth, AuthFixture.Parse(change), Caller.Process));
        var started = new StartupAuthGuard([entry]);

        (started.IsReplaying(_fixture.Store.Publish(1, 1)), started.GetState(_fixture.Store.Publish(1, 1)) == AuthState.Locked)
            .ShouldBe((true, isLocked));
        (started.IsReplaying(_fixture.Store.Publish(2, 1)), started.GetState(_fixture.Store.Publish(2, 1)) == AuthState.Locked)
            .ShouldBe((false, false));
    }

    [Fact]
    public void A_restarted_node_does_not_wait_for_a_command_that_a_new_leader_replaced()
    {
        var entry = new Entry(9, 1, EntryKind.Command, Command.Encode(CommandKind.Auth, AuthFixture.Parse("disable"), Caller.Process));
        var started = new StartupAuthGuard([entry]);

        started.IsReplaying(_fixture.Store.Publish(appliedIndex: 3, appliedTerm: 2)).ShouldBeFalse();
        started.GetState(_fixture.Store.Publish(appliedIndex: 3, appliedTerm: 2)).ShouldBeSameAs(_fixture.State);
    }

    [Fact]
    public void A_node_starts_despite_a_damaged_auth_command_in_its_log()
    {
        var damaged = new Entry(2, 1, EntryKind.Command, new byte[] { 1, (byte)CommandKind.Auth, 0xFF });
        new StartupAuthGuard([damaged])
            .GetState(_fixture.Store.Publish(1, 1)).ShouldBeSameAs(_fixture.State);
        _fixture.Store.Apply(2, damaged.Payload).IsSuccess.ShouldBeFalse();
    }
}
