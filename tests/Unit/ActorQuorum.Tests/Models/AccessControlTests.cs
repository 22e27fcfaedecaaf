using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.JournalFormats;
using ActorQuorum.Platform;
using ActorQuorum.StateMachine.Auth;
using ActorQuorum.StateMachine.Leases;
using ActorQuorum.StateMachine.Operations;
using ActorQuorum.StateMachine.Processors;
using ActorQuorum.Stores;
using ActorQuorum.Tests.StateMachine.Auth;
using ActorQuorum.Tests.StateMachine.Transactions;
using Google.Protobuf;

namespace ActorQuorum.Tests.Models;

/// <summary>Changes users and roles at random. Each request and each token must be accepted exactly when a model permits it.</summary>
/// <remarks>The requests go through every <see cref="CommandKind"/> in turn, so a new kind fails the test until the model has it.</remarks>
public sealed class AccessControlTests
{
    private const string Root = "root";

    /// <summary>The model's key for everything between "a" and "b", which includes the keys of all journals.</summary>
    private const string JournalKey = "am";

    private static readonly CommandKind[] s_kinds = Enum.GetValues<CommandKind>();
    private static readonly PersistenceKeys s_journal = new("j");

    private readonly AuthFixture _auth = new();
    private readonly Dictionary<string, HashSet<string>> _users = [];
    private readonly Dictionary<string, Dictionary<(string Key, string End), KeyAccess>> _roles = [];
    private readonly List<Login> _logins = [];
    private readonly ManualTime _time = new();
    private readonly List<(long Index, ReadOnlyMemory<byte> Command)> _log = [];
    private AuthTokens _tokens = null!;
    private Random _random = null!;
    private bool _isEnabled;

    [Theory]
    [Trait("Length", "medium")]
    [InlineData(1)]
    [InlineData(2)]
    public void Only_permitted_requests_are_served(int seed)
    {
        _random = new(seed);
        _tokens = new(_time) { MaxAge = seed % 2 == 0 ? null : TimeSpan.FromMinutes(8) };
        _auth.Store.RaiseLevel(1, FeatureLevel.Current);
        _log.Add((1, LeaseRequests.Grant(1, 60, Caller.Process)));
        for (var step = 0; step < 2000; step++)
        {
            Change();
            _time.Advance(TimeSpan.FromSeconds(7));
            _auth.Store.Apply(1, LeaseRequests.Grant(1 + _random.Next(2), 60, Caller.Process));
            var login = _logins.Count == 0 || _random.OneIn(20) ? null : _random.Pick(_logins[^Math.Min(_logins.Count, 6)..]);
            for (var i = 0; i < 4; i++) SendEtcdRequest(login);
            for (var i = 0; i < 4; i++) SendKind(login, s_kinds[((4 * step) + i) % s_kinds.Length]);
            if (_isEnabled && _logins.Count > 0) CheckToken(_random.Pick(_logins[^Math.Min(_logins.Count, 30)..]));
        }
    }

    internal static List<(long Index, ReadOnlyMemory<byte> Command)> GenerateLog(int seed)
    {
        var test = new AccessControlTests();
        test.Only_permitted_requests_are_served(seed);
        return test._log;
    }

    /// <summary>Returns the letters of a range, and a key between each two.</summary>
    private static IEnumerable<string> GetKeys(string key, string end) => "abcde".SelectMany(letter => new[] { $"{letter}", $"{letter}m" })
        .Where(next => end.Length == 0 ? next == key : next[0] >= key[0] && (end == Txns.ToTheEnd || next[0] < end[0]));

    private (string Key, string End) PickRange()
    {
        var key = _random.Pick('a', 'b', 'c');
        return ($"{key}", _random.Pick("", "", $"{(char)(key + 1)}", "d", Txns.ToTheEnd));
    }

    private void Change()
    {
        var user = _random.Pick(Root, "ann", "ann", "bob", "bob", "");
        var role = user == Root || _random.OneIn(30) ? Root : _random.Pick("x", "x", "y", "y", "");
        var range = PickRange();
        var access = (KeyAccess)_random.Next(3);
        var held = _users.GetValueOrDefault(user);
        var rights = _roles.GetValueOrDefault(role);
        var isRootNeeded = _isEnabled && user == Root;
        switch (_random.Next(40))
        {
            case 0 when Try("disable", true): SetEnabled(false); break;
            case > 0 and < 7 when Try("enable", _users.GetValueOrDefault(Root)?.Contains(Root) == true): SetEnabled(true); break;
            case >= 7 and < 11 when Try($"user add {user}", user != "" && held is null): _users[user] = []; break;
            case 11 when Try($"user delete {user}", held is not null && !isRootNeeded):
                _users.Remove(user);
                EndLogins(user);
                break;
            case 12 when Try($"user password {user}", held is not null): EndLogins(user); break;
            case >= 13 and < 18 when Try($"user grant {user} {role}", held is not null && (role == Root || rights is not null)):
                held!.Add(role);
                break;
            case 18 or 19 when Try($"user revoke {user} {role}", held?.Contains(role) == true && !isRootNeeded): held!.Remove(role); break;
            case >= 20 and < 23 when Try($"role add {role}", role != "" && rights is null): _roles[role] = []; break;
            case 23 when Try($"role delete {role}", rights is not null && !(_isEnabled && role == Root)):
                _roles.Remove(role);
                foreach (var roles in _users.Values) roles.Remove(role);
                break;
            case >= 24 and < 30 when Try($"role grant {role} {range.Key} {range.End} {(int)access}", rights is not null):
                rights![range] = access;
                break;
            case 30 or 31 when Try($"role revoke {role} {range.Key} {range.End}", rights?.ContainsKey(range) == true):
                rights!.Remove(range);
                break;
            case 32: Try($"role grant {role} {_random.Pick("b a", "b b", "'' a")} 2", false); break;
            case > 32 when held is not null && _isEnabled:
                _logins.Add(new(_auth.GetCaller(user), _tokens.Issue(_auth.State, _auth.State.Users[user]), _time.GetUtcNow()));
                break;
        }
    }

    private bool Try(string line, bool isValid)
    {
        var change = AuthFixture.Parse(line);
        change.Secret = ByteString.CopyFromUtf8($"{_random.Next()}");
        _log.Add((1, Command.Encode(CommandKind.Auth, change, Caller.Process)));
        _auth.Apply(change, Caller.Process).IsSuccess.ShouldBe(isValid, line);
        return isValid;
    }

    private void SetEnabled(bool isEnabled)
    {
        _isEnabled = isEnabled;
        if (!isEnabled) _logins.ForEach(login => login.UsedAt = DateTimeOffset.MinValue);
    }

    private void EndLogins(string user) => _logins.ForEach(login => login.HasEnded |= login.Caller.User == user);

    private void CheckToken(Login login)
    {
        var now = _time.GetUtcNow();
        var isValid = !login.HasEnded && now - login.UsedAt < AuthTokens.DefaultIdleTime && !(now - login.IssuedAt >= _tokens.MaxAge);
        _tokens.Find(_auth.State, login.Token).ShouldBe(isValid ? login.Caller : null);
        if (isValid) login.UsedAt = now;

        var at = _random.Next(login.Token.Length);
        var forged = login.Token[..at] + _random.Pick("A", "_", " ", "!") + login.Token[_random.Pick<Index>(at, at + 1, ^0)..];
        if (forged != login.Token) _tokens.Find(_auth.State, forged).ShouldBeNull();
    }

    /// <summary>Sends one of the requests that depend most on their content, and adds it to the log for other tests.</summary>
    private void SendEtcdRequest(Login? login) => _log.Add((1, SendKind(login,
        _random.OneIn(20) ? CommandKind.Compact
        : _random.OneIn(5) ? _random.Pick(CommandKind.LeaseRevoke, CommandKind.LeaseAccess, CommandKind.LeaseKeys, CommandKind.Leases)
        : _random.Pick(CommandKind.Range, CommandKind.DeleteRange, CommandKind.Put, CommandKind.Put, CommandKind.Txn, CommandKind.Txn))));

    private ReadOnlyMemory<byte> SendKind(Login? login, CommandKind kind)
    {
        List<Need> needs = [];
        var caller = login?.Caller ?? default;
        var command = CreateCommand(kind, caller, needs);
        var view = _auth.Store.View;
        var denial = AccessRules.CheckUser(_auth.State, caller) ?? AuthRejection.Denied;
        var result = Execute(kind, command);

        var state = $"{kind} needs [{string.Join(", ", needs)}], {Describe(login)}, and the result is '{result.Error ?? "success"}'";
        if (Permits(login, needs))
        {
            (result.Error == AuthRejection.Denied.Error || result.Code == 16).ShouldBeFalse($"a permitted request is denied: {state}");
        }
        else
        {
            // A transaction that writes a key twice is invalid for every caller. Any other error would hide a missing check.
            var isRejected = result.Error == denial.Error || (kind == CommandKind.Txn && result.Error == Rejection.DuplicateKey.Error);
            (isRejected, _auth.Store.Revision).ShouldBe((true, view.Revision), $"a forbidden request is not denied: {state}");
        }

        if (result.IsSuccess) view.RejectIfExcessive(command).ShouldBeNull();

        var (key, end) = PickRange();
        var watch = AccessRules.CheckKeys(_auth.State, caller, KeyAccess.Read, new(Txns.Bytes(key).Memory, Txns.Bytes(end).Memory));
        (watch is null).ShouldBe(Permits(login, [new(KeyAccess.Read, key, end)]));
        (AccessRules.CheckRoot(_auth.State, caller) is null).ShouldBe(Permits(login, [Need.ForRoot]));
        (AccessRules.CheckUser(_auth.State, caller) is null).ShouldBe(Permits(login, []));
        return command;
    }

    private string Describe(Login? login) =>
        !_isEnabled ? "authentication is disabled"
        : login is not { HasEnded: false, Caller.User: { } user } ? "the caller has no valid login"
        : $"{user} has the roles [{string.Join(", ", _users[user])}] with the rights "
            + $"[{string.Join(", ", _users[user].SelectMany(role => _roles.GetValueOrDefault(role) ?? []))}]";

    /// <summary>Executes a request as a node does. Puts in a batch and calls of processors are applied within a member's command.</summary>
    private CommandResult Execute(CommandKind kind, ReadOnlyMemory<byte> command)
    {
        var store = _auth.Store;
        switch (kind)
        {
            case CommandKind.Range or CommandKind.HashKV or CommandKind.Leases or CommandKind.LeaseKeys or CommandKind.LeaseAccess
                or CommandKind.LeaseKeepAlive or CommandKind.LeaseTimeToLive:
                return store.View.Query(command);
            case CommandKind.PutBatch:
                return PutResults.Decode(ApplyFromMember(PutBatch.Encode([command], static put => put)), 1)[0];
            case CommandKind.Process or CommandKind.Outcomes:
                var write = new OutcomeWrite { Key = Txns.Bytes("e") };
                var outcome = new CommandOutcome { Command = ByteString.CopyFrom(command.Span), Writes = { write } };
                ApplyFromMember(OutcomeParts.Encode(new() { Outcomes = { outcome } }, partBytes: 1024).Single());
                return store.Outcomes.Results.Single()!;
            default:
                return store.Apply(1, command);
        }

        CommandResult ApplyFromMember(ReadOnlyMemory<byte> batch)
        {
            store.Commands.Validate(batch, out _).ShouldNotBeNull($"an application could forge the callers within {kind}");
            return store.Apply(1, batch);
        }
    }

    private bool Permits(Login? login, List<Need> needs)
    {
        if (!_isEnabled) return true;
        if (login is not { HasEnded: false }) return false;
        var roles = _users[login.Caller.User!];
        return roles.Contains(Root) || needs.TrueForAll(need => need != Need.ForRoot && !GetKeys(need.Key, need.End).Except(
            roles.SelectMany(role => _roles[role]).Where(right => right.Value == need.Access || right.Value == KeyAccess.ReadWrite)
                .SelectMany(right => GetKeys(right.Key.Key, right.Key.End))).Any());
    }

    /// <summary>Creates a request of one kind, and lists the rights that it needs beyond a valid login.</summary>
    private ReadOnlyMemory<byte> CreateCommand(CommandKind kind, Caller caller, List<Need> needs)
    {
        var id = KeyName.Of("id");
        var lease = 1 + _random.Next(3);
        return kind switch
        {
            CommandKind.Range => Encode(PickOperation(needs, depth: 0, choice: 0).RequestRange),
            CommandKind.DeleteRange => Encode(PickOperation(needs, depth: 0, choice: 1).RequestDeleteRange),
            CommandKind.Put => Encode(PickOperation(needs, depth: 0, choice: 2).RequestPut),
            CommandKind.Txn => Encode(PickOperation(needs, depth: 2, choice: 5).RequestTxn),
            CommandKind.PutBatch => ForBatch(PickRange().Key),

            CommandKind.LeaseGrant => LeaseRequests.Grant(lease, 60, caller),
            CommandKind.LeaseTimeToLive => LeaseRequests.TimeToLive(lease, caller),
            CommandKind.LeaseRevoke => ForLease(kind, KeyAccess.Write),
            CommandKind.LeaseKeys or CommandKind.Leases => ForLease(kind, KeyAccess.Read),

            // The leader renews a lease without a check, so the server first sends LeaseAccess.
            CommandKind.LeaseAccess or CommandKind.LeaseKeepAlive => ForLease(CommandKind.LeaseAccess, KeyAccess.Write),

            CommandKind.Append => ForJournal(CreateAppend(id)),
            CommandKind.DeleteEvents => ForJournal(new DeleteBatch(s_journal, id, [new(default, 0, 1, 1)]).Encode()),
            CommandKind.TrimEvents => ForJournal(new RecordTrim(s_journal, id, 2, 1).Encode()),
            CommandKind.NoteDelete => ForJournal(new DeleteMarker(s_journal, id, 1, 2).Encode()),
            CommandKind.PurgeJournal => ForJournal(new JournalPurge(s_journal, 0).Encode()),
            CommandKind.MapJournal =>
                ForJournal(new MapChange(s_journal, MapStep.Join, 1, JournalMap.Create(new(1, "first", ""))).Encode()),
            CommandKind.ChangeJournal => ForJournal(new JournalChange(s_journal, 0, new BeginErasureStep(id, false)).Encode()),

            CommandKind.Compact => ForRoot(kind, new CompactionRequest { Revision = _auth.Store.Revision }.ToByteArray()),
            CommandKind.Auth => ForRoot(kind, AuthFixture.Parse("role delete unknown").ToByteArray()),
            CommandKind.Process or CommandKind.Outcomes => ForRoot(CommandKind.Process, new ProcessRequest { Name = "p" }.ToByteArray()),

            // The permission does not depend on the content. An empty request has no effect that the model would have to follow.
            CommandKind.Alarm or CommandKind.ClusterAlarm or CommandKind.HashKV or CommandKind.SkipRevisions or CommandKind.GiveUpValues
                or CommandKind.LeasesExpired or CommandKind.LeaseTimes or CommandKind.ForgetWrites or CommandKind.CompactJournals
                or CommandKind.CompactPast => ForRoot(kind, []),
            _ => throw new NotSupportedException($"the access model lacks the kind {kind}: add a request, and the rights that it needs"),
        };

        ReadOnlyMemory<byte> Encode(IMessage request) => Command.Encode(kind, request, caller);

        ReadOnlyMemory<byte> ForBatch(string key)
        {
            needs.Add(new(KeyAccess.Write, key, ""));
            return Command.Encode(CommandKind.Put, Txns.Put(key).RequestPut, caller);
        }

        ReadOnlyMemory<byte> ForLease(CommandKind sent, KeyAccess access)
        {
            AddLeasedKeys(needs, access, other => other == lease || sent == CommandKind.Leases);
            return Command.Encode(sent, new LeaseRevokeRequest { ID = lease }, caller);
        }

        ReadOnlyMemory<byte> ForJournal(PackedWriter request)
        {
            needs.AddRange(new Need(KeyAccess.Read, JournalKey, ""), new(KeyAccess.Write, JournalKey, ""));
            return Command.Encode(kind, request.Written, caller);
        }

        ReadOnlyMemory<byte> ForRoot(CommandKind sent, byte[] request)
        {
            needs.Add(Need.ForRoot);
            return Command.Encode(sent, request, caller);
        }
    }

    /// <summary>Appends the first event of a persistence ID. The event has an empty payload and no tags.</summary>
    private static PackedWriter CreateAppend(KeyName id)
    {
        var record = new PackedWriter().Number(0).Text("").Number(1)
            .Number(1).Number(7).Number(1).Text("writer").Text("").Number(5).Text("manifest").Number(0).Bytes([]);
        var request = AppendBatch.Begin(s_journal, 1, 256, IndexPacking.On);
        AppendBatch.Write(request, id, 0, 1, [], record.Written);
        AppendBatch.WriteFingerprints(request, writer: 1, knownWriter: null);
        return request;
    }

    /// <summary>The choice 0 is a read, 1 a delete, 2 to 4 a put, and anything higher a transaction. By default it is random.</summary>
    private RequestOp PickOperation(List<Need> needs, int depth, int? choice = null)
    {
        var (key, end) = PickRange();
        var wantsPrevious = _random.OneIn(3);
        switch (choice ?? _random.Next(depth > 0 ? 7 : 5))
        {
            case 0:
                needs.Add(new(KeyAccess.Read, key, end));
                return Txns.Get(key, end);
            case 1:
                needs.AddRange(new Need(KeyAccess.Write, key, end), new(wantsPrevious ? KeyAccess.Read : KeyAccess.Write, key, end));
                return Txns.Delete(key, end, wantsPrevious);
            case < 5:
                var lease = _random.Next(4);
                needs.AddRange(new Need(KeyAccess.Write, key, ""), new(wantsPrevious ? KeyAccess.Read : KeyAccess.Write, key, ""));
                AddLeasedKeys(needs, KeyAccess.Write, id => id == lease);
                return Txns.Put(key, "", wantsPrevious, lease);
            default:
                var compares = _random.Few(1, () => Txns.Version(key, Compare.Types.CompareResult.Equal, 0, end));
                if (compares.Length > 0) needs.Add(new(KeyAccess.Read, key, end));
                return Txns.Nested(compares, _random.Few(2, PickInner), _random.Few(1, PickInner));
        }

        RequestOp PickInner() => PickOperation(needs, depth - 1);
    }

    private void AddLeasedKeys(List<Need> needs, KeyAccess access, Func<long, bool> selects)
    {
        foreach (var live in _auth.Store.View.Keys.Scan(StoreRange.All.Interval))
            if (live.Lease != 0 && selects(live.Lease))
                needs.Add(new(access, $"{(char)live.Key[0]}", ""));
    }

    private sealed record Need(KeyAccess Access, string Key, string End)
    {
        public static Need ForRoot { get; } = new(KeyAccess.ReadWrite, "", "");

        public override string ToString() => this == ForRoot ? "root" : $"{Access} of '{Key}' to '{End}'";
    }

    private sealed record Login(Caller Caller, string Token, DateTimeOffset IssuedAt)
    {
        public DateTimeOffset UsedAt { get; set; } = IssuedAt;

        public bool HasEnded { get; set; }
    }
}
