using System.Runtime.CompilerServices;
using ActorQuorum.Platform;
using ActorQuorum.StateMachine.Auth;
using ActorQuorum.StateMachine.Auth.Stored;

namespace ActorQuorum.Tests.StateMachine.Auth;

[Trait("Kind", "gate")]
public sealed class AuthTokensTests
{
    private static readonly TimeSpan s_almostLifetime = AuthTokens.DefaultIdleTime - TimeSpan.FromSeconds(1);

    private readonly AuthFixture _fixture = AuthFixture.Enabled();
    private readonly ManualTime _time = new();
    private readonly AuthTokens _issuer;
    private readonly AuthTokens _other;

    public AuthTokensTests()
    {
        _fixture.Add("alice");
        _time.Advance(TimeSpan.FromDays(20_000));
        (_issuer, _other) = (new(_time), new(_time));
    }

    [Fact]
    public void A_token_works_on_every_member()
    {
        var token = Issue();
        _issuer.Find(_fixture.State, token).ShouldBe(_fixture.GetCaller("alice"));
        _other.Find(_fixture.State, token).ShouldBe(_fixture.GetCaller("alice"));
    }

    [Fact]
    public void A_logout_ends_only_the_tokens_of_that_user_which_asked_for_it()
    {
        _fixture.Store.RaiseLevel(1, FeatureLevel.PrivateTokenKey);
        _fixture.MustApply(new AuthChange { Kind = AuthChange.Types.Kind.SetTokenKey });
        var (ofProgram, ofPage, ofRoot) = (Issue(), IssueForPage("alice"), IssueForPage("root"));
        _issuer.Find(_fixture.State, ofPage).ShouldNotBeNull();

        _fixture.MustApply(new AuthChange { Kind = AuthChange.Types.Kind.LogOut, User = "alice" });

        var restored = AuthState.From(StoredAuth.Parser.ParseFrom(_fixture.State.Encode()));
        foreach (var member in new[] { _issuer, _other })
        {
            member.Find(restored, ofPage).ShouldBeNull();
            member.Find(restored, ofPage["page.".Length..]).ShouldBeNull();
            member.Find(restored, ofProgram).ShouldNotBeNull();
            member.Find(restored, ofRoot).ShouldNotBeNull();
            member.Find(restored, IssueForPage("alice")).ShouldNotBeNull();
        }

        string IssueForPage(string name) => _issuer.Issue(_fixture.State, _fixture.State.Users[name], endsAtLogout: true);
    }

    [Fact]
    public void A_token_in_use_ends_at_its_greatest_age()
    {
        var (token, tokens) = (Issue(), new AuthTokens(_time) { IdleTime = TimeSpan.FromHours(2), MaxAge = TimeSpan.FromHours(3) });
        foreach (var isValid in new[] { true, true, false, false })
        {
            _time.Advance(TimeSpan.FromHours(1));
            (tokens.Find(_fixture.State, token) is not null).ShouldBe(isValid);
        }
    }

    [Fact]
    public void An_unused_token_expires()
    {
        var token = Issue();
        for (var i = 0; i < 3; i++)
        {
            _time.Advance(s_almostLifetime);
            _issuer.Find(_fixture.State, token).ShouldNotBeNull();
        }

        _other.Find(_fixture.State, token).ShouldBeNull("the token was not used on this member");
        _time.Advance(AuthTokens.DefaultIdleTime + TimeSpan.FromSeconds(1));
        _issuer.Find(_fixture.State, token).ShouldBeNull();
        _issuer.Find(_fixture.State, token).ShouldBeNull("an expired token stays invalid");
    }

    [Theory]
    [InlineData("user password alice")]
    [InlineData("user delete alice")]
    [InlineData("user delete alice; user add alice")]
    [InlineData("disable; enable")]
    public void A_token_is_invalidated_by_a_new_password_a_deleted_user_or_disabled_authentication(string changes)
    {
        var token = Issue();
        _issuer.Find(_fixture.State, token).ShouldNotBeNull();
        _fixture.MustApply(changes.Split("; "));
        _issuer.Find(_fixture.State, token).ShouldBeNull();
        _other.Find(_fixture.State, token).ShouldBeNull();
    }

    [Fact]
    public void A_token_survives_role_changes()
    {
        var token = Issue();
        _fixture.MustApply("role add other", "user grant alice other", "user add bob");
        _other.Find(_fixture.State, token).ShouldNotBeNull();
    }

    [Fact]
    public void A_changed_token_is_invalid()
    {
        var token = Issue();
        for (var i = 0; i < token.Length; i++)
            _issuer.Find(_fixture.State, string.Concat(token.AsSpan(0, i), token[i] == 'A' ? "Q" : "A", token.AsSpan(i + 1)))
                .ShouldBeNull();
        foreach (var other in new[] { "", ".", "abc.12", new string('A', 1000), token[..^4], token + "AAAA" })
            _issuer.Find(_fixture.State, other).ShouldBeNull(other);
    }

    [Theory]
    [InlineData(" ")]
    [InlineData("\n\n")]
    [InlineData("=")]
    [InlineData("==")]
    public void A_token_with_characters_that_the_decoder_ignores_is_invalid(string ignored)
    {
        for (var user = "bob"; user.Length < 6; user += "b")
        {
            _fixture.Add(user);
            var token = _issuer.Issue(_fixture.State, _fixture.State.Users[user]);
            _other.Find(_fixture.State, token + ignored).ShouldBeNull();
            _other.Find(_fixture.State, token).ShouldNotBeNull();
        }
    }

    [Fact]
    public void The_cache_releases_idle_tokens()
    {
        var idle = UseOnce();
        _time.Advance(2 * AuthTokens.DefaultIdleTime);

        UseOnce();

        GC.Collect();
        idle.IsAlive.ShouldBeFalse();
    }

    [MethodImpl(MethodImplOptions.NoInlining)]
    private WeakReference UseOnce()
    {
        var token = Issue();
        _issuer.Find(_fixture.State, token).ShouldNotBeNull();
        return new(token);
    }

    private string Issue() => _issuer.Issue(_fixture.State, _fixture.State.Users["alice"]);
}
