using System.Runtime.CompilerServices;
using ActorQuorum.Commands;
using ActorQuorum.StateMachine.Auth;
using ActorQuorum.StateMachine.Auth.Stored;
using ActorQuorum.Tests.Searches;
using ActorQuorum.Tests.StateMachine.Transactions;
using Microsoft.Extensions.Time.Testing;

namespace ActorQuorum.Searches.Appends;

/// <summary>A member must keep the tokens that are in use, and free the others. Only the exact text of a token is valid.</summary>
internal sealed class TokenSearch(Random random)
{
    private readonly FakeTimeProvider _time = new();
    private readonly AuthState _auth = AuthState.From(new()
    {
        Enabled = true, TokenKey = Txns.Bytes("key"), Users = { new StoredUser { Name = "ann", PasswordHash = Txns.Bytes("hash") } },
    });

    [SearchKind("tokens", seeds: 1)]
    public static void Run(ulong seed) => new TokenSearch(new((int)seed)).Run();

    private void Run()
    {
        var tokens = new AuthTokens(_time) { IdleTime = TimeSpan.FromSeconds(random.Next(60, 600)) };
        var busy = tokens.Issue(_auth, _auth.Users["ann"]);
        List<(WeakReference Token, DateTimeOffset UsedAt)> idle = [];
        for (var step = 0; step < 100; step++)
        {
            _time.Advance(TimeSpan.FromSeconds(random.Next(20, 60)));
            idle.Add((UseOnce(tokens), _time.GetUtcNow()));
            tokens.Find(_auth, busy).ShouldNotBeNull();
            var at = random.Next(busy.Length);
            tokens.Find(_auth, random.Pick(busy[..at], busy.Insert(at, " "), busy + "=", busy + "!")).ShouldBeNull();
            CheckCaller();
        }

        GC.Collect();
        idle.Count(next => next.Token.IsAlive && _time.GetUtcNow() - next.UsedAt > 3 * tokens.IdleTime).ShouldBe(0);
        GC.KeepAlive(tokens);
    }

    [MethodImpl(MethodImplOptions.NoInlining)]
    private WeakReference UseOnce(AuthTokens tokens)
    {
        var token = tokens.Issue(_auth, _auth.Users["ann"]);
        tokens.Find(_auth, token).ShouldNotBeNull();
        return new(token);
    }

    /// <summary>The node's own process needs no token. A client logs in again only after the right refusal.</summary>
    private void CheckCaller()
    {
        var (caller, refusal) = random.Pick<(Caller, string?)>(
            (Caller.Process, null), (default, AuthRefusal.NoUser.Error),
            (new(CallerKind.User, random.Pick("ann", "bob"), 1), AuthRefusal.OldCredentials.Error));
        var actual = random.Pick(
            AccessRules.CheckRoot(_auth, caller), AccessRules.CheckUser(_auth, caller),
            AccessRules.CheckKeys(_auth, caller, KeyAccess.Read, BareJournal.Keys.All));
        (actual?.Error).ShouldBe(refusal);
    }
}
