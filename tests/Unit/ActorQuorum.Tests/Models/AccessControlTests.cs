using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.Platform;
using ActorQuorum.StateMachine.Auth;
using ActorQuorum.StateMachine.Leases;
using ActorQuorum.Stores;
using ActorQuorum.Tests.StateMachine.Auth;
using ActorQuorum.Tests.StateMachine.Transactions;
using Google.Protobuf;

namespace ActorQuorum.Tests.Models;

/// <summary>Changes users and roles at random. Each request and each token must be accepted exactly when a model permits it.</summary>
public sealed class AccessControlTests
{
    private const string Root = "root";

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
            for (var i = 0; i < 4; i++) Send(login);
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

    private void Send(Login? login)
    {
        List<Need> needs = [];
        var (kind, request) = PickRequest(needs);
        var caller = login?.Caller ?? default;
        var command = Command.Encode(kind, request, caller);
        _log.Add((1, command));
        var isQuery = kind is CommandKind.Range or CommandKind.LeaseKeys or CommandKind.Leases or CommandKind.LeaseAccess;
        var view = _auth.Store.View;
        var result = isQuery ? view.Query(command) : _auth.Store.Apply(1, command);

        if (Permits(login, needs)) (result.Error == AuthRejection.Denied.Error || result.Code == 16).ShouldBeFalse($"{request}");
        else (result.IsSuccess, _auth.Store.Revision).ShouldBe((false, view.Revision), $"{kind} {request}");
        if (result.IsSuccess) view.RejectIfExcessive(command).ShouldBeNull();

        var (key, end) = PickRange();
        var watch = AccessRules.CheckKeys(_auth.State, caller, KeyAccess.Read, new(Txns.Bytes(key).Memory, Txns.Bytes(end).Memory));
        (watch is null).ShouldBe(Permits(login, [new(KeyAccess.Read, key, end)]));
        (AccessRules.CheckRoot(_auth.State, caller) is null).ShouldBe(Permits(login, [Need.ForRoot]));
        (AccessRules.CheckUser(_auth.State, caller) is null).ShouldBe(Permits(login, []));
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

    private (CommandKind, IMessage) PickRequest(List<Need> needs)
    {
        if (_random.OneIn(20))
        {
            needs.Add(Need.ForRoot);
            return (CommandKind.Compact, new CompactionRequest { Revision = _auth.Store.Revision });
        }

        if (_random.OneIn(5))
        {
            var kind = _random.Pick(CommandKind.LeaseRevoke, CommandKind.LeaseAccess, CommandKind.LeaseKeys, CommandKind.Leases);
            var lease = 1 + _random.Next(3);
            var access = kind is CommandKind.LeaseKeys or CommandKind.Leases ? KeyAccess.Read : KeyAccess.Write;
            AddLeasedKeys(needs, access, id => id == lease || kind == CommandKind.Leases);
            return (kind, new LeaseRevokeRequest { ID = lease });
        }

        return PickOperation(needs, depth: 2) switch
        {
            { RequestPut: { } put } => (CommandKind.Put, put),
            { RequestRange: { } range } => (CommandKind.Range, range),
            { RequestDeleteRange: { } delete } => (CommandKind.DeleteRange, delete),
            var other => (CommandKind.Txn, other.RequestTxn),
        };
    }

    private RequestOp PickOperation(List<Need> needs, int depth)
    {
        var (key, end) = PickRange();
        var wantsPrevious = _random.OneIn(3);
        switch (_random.Next(depth > 0 ? 7 : 5))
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
        foreach (var slot in _auth.Store.View.Keys.Scan(StoreRange.All.Interval))
            if (slot.Newest.Lease != 0 && selects(slot.Newest.Lease))
                needs.Add(new(access, $"{(char)slot.Key[0]}", ""));
    }

    private sealed record Need(KeyAccess Access, string Key, string End)
    {
        public static Need ForRoot { get; } = new(KeyAccess.ReadWrite, "", "");
    }

    private sealed record Login(Caller Caller, string Token, DateTimeOffset IssuedAt)
    {
        public DateTimeOffset UsedAt { get; set; } = IssuedAt;

        public bool HasEnded { get; set; }
    }
}
