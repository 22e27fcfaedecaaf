using System.Net;
using ActorQuorum.Server.Auth;
using ActorQuorum.StateMachine.Auth;

namespace ActorQuorum.Server.Tests.Auth;

/// <summary>A login that completes while all hashing threads are blocked has skipped the queue.</summary>
public sealed class PasswordVerifierTests : IDisposable
{
    private static readonly IPAddress s_here = IPAddress.Loopback;
    private static readonly IPAddress s_elsewhere = IPAddress.IPv6Loopback;

    private readonly TaskCompletionSource _unblocked = new();
    private readonly PasswordQueue _queue = new();
    private readonly PasswordVerifier _verifier;
    private readonly AuthUser _alice = CreateUser("alice", "apple");
    private readonly AuthUser _bob = CreateUser("bob", "banana");

    public PasswordVerifierTests() => _verifier = new(_queue);

    public void Dispose() => _unblocked.TrySetResult();

    [Fact]
    public async Task A_verified_user_does_not_wait_for_the_wrong_passwords_of_other_callers()
    {
        (await LogInAsync(_alice, "apple", s_here).InTime()).ShouldBeTrue();
        (await LogInAsync(_alice, "outdated", s_here).InTime()).ShouldBeFalse();
        BlockQueue();

        Task<bool>[] guesses = [LogInAsync(_alice, "guess", s_elsewhere), LogInAsync(_bob, "guess", s_here)];
        Task<bool>[] repeated = [LogInAsync(_alice, "outdated", s_here), LogInAsync(_alice, "apple", s_here)];

        repeated.ShouldAllBe(login => login.IsCompleted);
        (await Task.WhenAll(repeated)).ShouldBe([false, true]);
        guesses.ShouldAllBe(login => !login.IsCompleted);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(PasswordVerifier.MaxPendingGuesses)]
    public async Task A_cancelled_guess_is_hashed_before_the_next_one_gets_a_response(int addresses)
    {
        (await LogInAsync(_alice, "apple", s_here).InTime()).ShouldBeTrue();
        BlockQueue();
        using var cancellation = new CancellationTokenSource();
        var guesses = Enumerable.Range(1, addresses).Select(i => LogInAsync(_alice, $"guess {i}", new(i), cancellation.Token)).ToList();
        await cancellation.CancelAsync();
        await Should.ThrowAsync<OperationCanceledException>(Task.WhenAll(guesses).InTime());

        var next = LogInAsync(_alice, "apple", addresses == 1 ? new(1) : s_here);

        next.IsCompleted.ShouldBeFalse();
        _unblocked.SetResult();
        (await next.InTime()).ShouldBeTrue();
    }

    [Fact]
    public async Task A_rejected_password_is_accepted_once_it_is_the_users_password()
    {
        (await LogInAsync(_alice, "pear", s_here).InTime()).ShouldBeFalse();
        (await LogInAsync(CreateUser("alice", "pear"), "pear", s_here).InTime()).ShouldBeTrue();
    }

    private static AuthUser CreateUser(string name, string password) =>
        new(name, PasswordHash.Create(password, iterations: 1), HasNoPassword: false, AuthUser.NoRoles, CredentialRevision: 1);

    private Task<bool> LogInAsync(AuthUser user, string password, IPAddress address, CancellationToken cancellationToken = default) =>
        _verifier.MatchesAsync(user.Name, user, password, address, cancellationToken);

    private void BlockQueue()
    {
        for (var i = 0; i < Environment.ProcessorCount; i++)
            _ = _queue.RunAsync(() => _unblocked.Task.Wait(Timeout.Infinite), CancellationToken.None);
    }
}
