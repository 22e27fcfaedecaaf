using ActorQuorum.StateMachine.Auth;

namespace ActorQuorum.Tests.StateMachine.Auth;

public sealed class PasswordHashTests
{
    [Fact]
    public void Only_the_same_password_matches()
    {
        var hash = PasswordHash.Create("geheim ü", iterations: 10);
        PasswordHash.Matches("geheim ü", hash).ShouldBeTrue();
        PasswordHash.Matches("geheim u", hash).ShouldBeFalse();
        PasswordHash.Matches("", hash).ShouldBeFalse();
        hash.ShouldNotBe(PasswordHash.Create("geheim ü", iterations: 10), "each hash has its own salt");
    }

    [Fact]
    [Trait("Length", "medium")]
    public void A_missing_or_unknown_hash_never_matches()
    {
        var hash = PasswordHash.Create("", iterations: 10);
        PasswordHash.Matches("", hash).ShouldBeTrue();
        PasswordHash.Matches("", default).ShouldBeFalse();
        PasswordHash.Matches("", hash.AsSpan(1)).ShouldBeFalse();
        hash[0] = 2;
        PasswordHash.Matches("", hash).ShouldBeFalse();
    }
}
