using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.StateMachine.Auth;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.TestKit.Cluster.Calls;
using ActorQuorum.Tests.StateMachine.Auth;
using Google.Protobuf;
using Grpc.Core;

namespace ActorQuorum.Tests.Models;

/// <summary>Changes the users of a simulated cluster, takes one member's leader away, and calls that member's services.</summary>
public sealed class OutdatedUsersTests
{
    private static readonly ByteString s_key = ByteString.CopyFromUtf8("k");

    /// <summary>Each takes away the right of the user NAME to read the key. The first two also end its password.</summary>
    private static readonly string[] s_revocations =
    [
        "user delete NAME", "user password NAME", "user revoke NAME NAME", "role delete NAME", "role revoke NAME k",
        "role grant NAME k '' 1",
    ];

    private SimulatedCluster _cluster = null!;
    private SimulatedNode _member = null!;
    private bool _ignoresUsers;

    public static TheoryData<int> Seeds => [.. Enumerable.Range(0, 12)];

    private Random Random => _cluster.Random;

    [Theory]
    [MemberData(nameof(Seeds))]
    public void A_member_without_a_leader_revives_no_access(int seed)
    {
        _ignoresUsers = seed % 12 != 2;
        Start(3, seed);
        Action[] scenarios = [RestartAfterRevocations, Remove, RestartAfterRevocations, RemoveWhileDown, MissEnable, HaveNoUsers];
        scenarios[seed % scenarios.Length]();
    }

    [Fact]
    public void A_reported_removal_ends_when_the_member_is_added_again()
    {
        Start(3, seed: 1);
        RemoveWhileDown();
        _cluster.Heal();
        _cluster.RunUntilEnded(_cluster.Attach(_cluster.RunUntilLeader(), _member));
        Heal();
        CutOff(restarts: 1);
        Expect(IsAdministrator(LogIn("root")), true, "root on a member that was added again");
    }

    [Fact]
    public void Only_a_newer_list_of_the_same_cluster_proves_a_removal()
    {
        Start(3, seed: 1);
        AddAdministrators();
        _cluster.RunUntilConverged();
        var view = _member.Actors!.View;
        var newer = view.Announcement! with { Term = view.Core.LastTerm, Index = view.Core.LastIndex + 1 };
        view.IsRemovedBy(newer).ShouldBeFalse();
        view.IsRemovedBy(newer with { Members = [] }).ShouldBeTrue();
        view.IsRemovedBy(newer with { Members = [], Index = 1 }).ShouldBeFalse();
        view.IsRemovedBy(newer with { Members = [], ClusterId = 1 }).ShouldBeFalse();
    }

    [Theory]
    [InlineData(3, 0)]
    [InlineData(3, 1)]
    [InlineData(2, 1)]
    public void A_member_without_a_leader_serves_keys_only_if_it_has_had_one_since_its_start(int members, int restarts)
    {
        Start(members, seed: 1);
        AddAdministrators();
        Heal();
        CutOff(restarts);
        ExpectData(token: null, restarts == 0, "anybody while authentication is disabled");
        Heal();
        ExpectData(token: null, true, "anybody after the member has caught up");
    }

    [Fact]
    public void A_member_that_was_down_while_the_first_users_were_added_serves_nobody()
    {
        Start(3, seed: 1);
        TakeSnapshot();
        _cluster.Crash(_member);
        _cluster.RunFor(TimeSpan.FromSeconds(5));
        AddAdministrators();
        Change("enable");
        _cluster.Isolate(_member);
        _cluster.Restart(_member);
        _cluster.RunFor(TimeSpan.FromSeconds(5));
        ExpectData(token: null, false, "anybody on a member that has missed all users");
    }

    [Fact]
    public void An_application_on_a_restarted_member_reads_no_older_value_than_before()
    {
        Start(3, seed: 1);
        Commit(Command.Encode(CommandKind.Put, new PutRequest { Key = s_key }, Caller.Process));
        Heal();
        CutOff(restarts: 1);
        var query = Command.Encode(CommandKind.Range, new RangeRequest { Key = s_key }, Caller.Process);

        var read = _cluster.Send(_member, RequestKind.Query, Consistency.Serializable, query);
        _cluster.RunUntilEnded(read);

        read.Error.ShouldBe(QuorumError.NoLeader);
    }

    [Fact]
    public void A_new_password_and_a_restored_role_work_after_a_crash()
    {
        Start(3, seed: 1);
        AddAdministrators();
        Change("enable");
        TakeSnapshot();
        Change("user revoke bob root", "user grant bob root", "user password root");
        _cluster.RunFor(TimeSpan.FromSeconds(3));
        CutOff(restarts: 1);
        Expect(IsAdministrator(LogIn("bob")), true, "a restored administrator");
        Expect(IsAdministrator(LogIn("root", "new")), true, "the new password");
        Expect(LogIn("root") is not null, false, "the old password");
        _member.Actors!.View.HasNothingToApply.ShouldBeTrue("the snapshot has the whole log, so the member can send a backup");

        Heal();
        Commit(Command.Encode(CommandKind.Put, new PutRequest { Key = s_key }, Caller.Process));
        Heal();
        CutOff(restarts: 1);
        _member.Actors!.View.HasNothingToApply.ShouldBeFalse("a backup would lack the last write");
    }

    private void Start(int members, int seed)
    {
        _cluster = new(members, (ulong)seed, node => node with { Snapshot = new() { Entries = 50, IgnoresUsers = _ignoresUsers } });
        _cluster.Servers.HasUsers = true;
        _member = Random.Pick(_cluster.Nodes);
    }

    private void RestartAfterRevocations()
    {
        var names = s_revocations.Select((_, at) => $"user{at}").ToList();
        AddAdministrators();
        foreach (var name in names) Change($"user add {name}", $"role add {name}", $"user grant {name} {name}", $"role grant {name} k");
        Change("enable");
        TakeSnapshot();
        var tokens = names.Append("bob").ToDictionary(name => name, LogIn);
        var isRevoked = names.ConvertAll(_ => !Random.OneIn(3));
        for (var at = 0; at < names.Count; at++)
        {
            var line = isRevoked[at] ? s_revocations[at] : "role grant NAME k '' 2";
            Change(line.Replace("NAME", names[at], StringComparison.Ordinal));
            if (Random.OneIn(12)) TakeSnapshot();
        }

        Change(Random.Pick("user delete bob", "user revoke bob root", "user password bob"));
        Heal();
        CutOff(restarts: 1 + Random.Next(2));
        Check(hasLeader: false);
        Heal();
        Check(hasLeader: true);

        void Check(bool hasLeader)
        {
            // Without a leader, a member admits nobody unless its snapshot has the last change to the users.
            var knowsUsers = hasLeader || !_ignoresUsers;
            for (var at = 0; at < names.Count; at++)
            {
                var who = $"{names[at]} {(isRevoked[at] ? "after" : "without")} \"{s_revocations[at]}\"";
                ExpectData(tokens[names[at]], hasLeader && !isRevoked[at], who);
                Expect(LogIn(names[at]) is not null, knowsUsers && (!isRevoked[at] || at >= 2), $"a login of {who}");
            }

            Expect(IsAdministrator(tokens["bob"]), false, "a former administrator");
            Expect(IsAdministrator(LogIn("root")), knowsUsers, "a current administrator");
        }
    }

    private void Remove() => Remove(isDown: false);

    private void RemoveWhileDown() => Remove(isDown: true);

    private void Remove(bool isDown)
    {
        AddAdministrators();
        Change("enable");
        TakeSnapshot();
        var token = LogIn("bob");
        Expect(IsAdministrator(token), true, "an administrator before the removal");
        if (isDown) _cluster.Crash(_member);
        _cluster.RunFor(TimeSpan.FromSeconds(5));
        _cluster.RunUntilEnded(_cluster.Detach(_cluster.RunUntilLeader(), _member));
        _cluster.RunFor(TimeSpan.FromSeconds(5));
        Change("user delete bob");
        if (isDown)
        {
            _cluster.Restart(_member);
            _cluster.RunFor(TimeSpan.FromSeconds(15));
            CutOff(restarts: 0);
            Expect(LogIn("bob") is not null, false, "a deleted user on a removed member that has lost its peers");
            CutOff(restarts: 1);
        }
        else if (Random.OneIn(2))
        {
            CutOff(restarts: 1);
        }

        Expect(LogIn("bob") is not null, false, "a deleted user's login on a removed member");
        Expect(IsAdministrator(token), false, "a deleted administrator on a removed member");
        ExpectData(token, false, "a deleted user on a removed member");
    }

    private void MissEnable()
    {
        AddAdministrators();
        if (Random.OneIn(2)) TakeSnapshot();
        _cluster.RunUntilConverged();
        ExpectData(token: null, true, "anybody while authentication is disabled");
        CutOff(restarts: 1);
        var enables = !Random.OneIn(3);
        if (enables) Change("enable");
        ExpectData(token: null, false, "anybody on a member that may have missed \"enable\"");
        Heal();
        ExpectData(token: null, !enables, "anybody after the member has caught up");
    }

    private void HaveNoUsers()
    {
        Change("role add unused");
        if (Random.OneIn(2)) TakeSnapshot();
        Heal();
        var restarts = Random.Next(2);
        CutOff(restarts);
        ExpectData(token: null, restarts == 0, "anybody in a cluster without users");
        Expect(IsAdministrator(token: null), true, "an operator of a cluster without users");
    }

    private void AddAdministrators() => Change("user add root", "user grant root root", "user add bob", "user grant bob root");

    /// <summary>A new user's password is its name.</summary>
    private void Change(params string[] lines)
    {
        foreach (var line in lines)
        {
            var change = AuthFixture.Parse(line);
            change.Secret = ByteString.CopyFrom(PasswordHash.Create(change.Secret.IsEmpty ? change.User : "new", iterations: 1));
            Commit(Command.Encode(CommandKind.Auth, change, Caller.Process));
        }
    }

    private void Commit(ReadOnlyMemory<byte> command)
    {
        var request = _cluster.Send(_cluster.RunUntilLeader(), RequestKind.Command, Consistency.Linearizable, command);
        _cluster.RunUntilEnded(request);
        Expect(request.Result is { IsSuccess: true }, true, $"a command of the setup ({request.Message ?? request.Result?.Error})");
    }

    private void TakeSnapshot()
    {
        var index = _cluster.RunUntilLeader().CommitIndex;
        for (var puts = 0; puts < 500 && _member.SnapshotIndex < index; puts++)
            Commit(Command.Encode(CommandKind.Put, new PutRequest { Key = s_key }, Caller.Process));
        _member.SnapshotIndex.ShouldBeGreaterThanOrEqualTo(index, $"seed {_cluster.Seed}: the member takes a snapshot");
    }

    private void CutOff(int restarts)
    {
        _cluster.Isolate(_member);
        for (var restart = 0; restart < restarts; restart++)
        {
            _cluster.Crash(_member);
            _cluster.Restart(_member);
        }

        _cluster.RunFor(TimeSpan.FromSeconds(Random.Next(5, 15)));
    }

    private void Heal()
    {
        _cluster.Heal();
        _cluster.RunFor(TimeSpan.FromSeconds(5));
        _cluster.RunUntilConverged();
    }

    private string? LogIn(string name) => LogIn(name, name);

    private string? LogIn(string name, string password) =>
        Call("Auth/Authenticate", new AuthenticateRequest { Name = name, Password = password }, token: null) is { } response
            ? AuthenticateResponse.Parser.ParseFrom(response).Token
            : null;

    /// <summary>A simulated node has no backups or <c>solo</c>, but the same rule authorizes this call.</summary>
    private bool IsAdministrator(string? token) =>
        Call("Maintenance/Downgrade", new DowngradeRequest { Action = DowngradeRequest.Types.DowngradeAction.Cancel }, token) is not null;

    private void ExpectData(string? token, bool isAllowed, string who)
    {
        var range = new RangeRequest { Key = s_key, Serializable = true };
        Expect(Call("KV/Range", range, token) is not null, isAllowed, $"a read by {who}");
        var txn = new TxnRequest { Success = { new RequestOp { RequestRange = range } } };
        Expect(Call("KV/Txn", txn, token) is not null, isAllowed, $"a transaction by {who}");
        var watch = Call("Watch/Watch", new WatchRequest { CreateRequest = new() { Key = s_key } }, token);
        Expect(watch is not null && !WatchResponse.Parser.ParseFrom(watch).Canceled, isAllowed, $"a watch by {who}");
    }

    private void Expect(bool isAccepted, bool isAllowed, string what) =>
        isAccepted.ShouldBe(isAllowed, $"seed {_cluster.Seed}: {what} must be {(isAllowed ? "accepted" : "rejected")}");

    /// <summary>Returns the first response, or null after an error.</summary>
    private byte[]? Call(string method, IMessage request, string? token)
    {
        byte[]? response = null;
        var hasEnded = false;
        Metadata headers = token is null ? [] : [new("token", token)];
        var call = new SimulatedServerCall(headers, bytes => response ??= bytes, CancellationToken.None) { GoAway = () => { } };
        call.Requests.Add(request.ToByteArray());
        _cluster.Servers.GetServer(_member).Serve($"/etcdserverpb.{method}", call, (_, _) => hasEnded = true);
        _cluster.RunUntil(() => hasEnded || response is not null, $"{method} responds", withinSeconds: 30);
        return response;
    }
}
