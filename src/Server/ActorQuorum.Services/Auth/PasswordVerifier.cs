using System.Net;
using System.Runtime.CompilerServices;
using System.Security.Cryptography;
using System.Text;
using ActorQuorum.StateMachine.Auth;

namespace ActorQuorum.Server.Auth;

/// <summary>
/// Verifies the passwords of logins for <see cref="AuthService"/>. It caches each verdict under a keyed digest to skip the slow hash next
/// time, because etcd's Go client logs in again for every stream, and an application with an outdated password retries forever.
/// </summary>
/// <remarks>
/// A cached verdict does not wait in the <see cref="PasswordQueue"/>. The absence of a quick response therefore tells a caller that its
/// password is not the cached one, and a guesser could cancel the call and try the next password. Two rules keep guessing as slow as
/// hashing:
/// <list type="number">
/// <item>A lookup that misses the cache is a *pending guess* until its slow hash has run, even if the caller has cancelled.</item>
/// <item>While a user name has a pending guess from an address, further logins with that name and address wait in the queue before they
/// look at the cache. So do all logins while there are <see cref="MaxPendingGuesses"/>.</item>
/// </list>
/// Unknown users are treated like known ones throughout, so that the response time does not reveal which users exist.
/// </remarks>
internal sealed class PasswordVerifier(PasswordQueue queue)
{
    /// <summary>How far guesses may run ahead of their hashes.</summary>
    public const int MaxPendingGuesses = 256;

    private const int MaxRejections = 4096;

    /// <summary>The most characters in the name and password of a pending guess, which can outlive the memory of its call.</summary>
    private const int MaxGuessLength = 4096;

    private readonly byte[] _key = RandomNumberGenerator.GetBytes(HMACSHA256.HashSizeInBytes);
    private readonly Lock _gate = new();
    private readonly HashSet<(string Name, IPAddress? Address)> _pendingGuesses = [];

    // Every change to a user creates a new object, so an entry cannot outlive its password.
    private readonly ConditionalWeakTable<AuthUser, byte[]> _accepted = [];
    private readonly HashSet<string> _rejected = [];

    /// <param name="name">The user name of the login.</param>
    /// <param name="user">The user with that name, or null if there is none.</param>
    /// <param name="password">The password of the login.</param>
    /// <param name="address">The address of the client.</param>
    /// <param name="cancellationToken">Ends the wait.</param>
    /// <exception cref="QuorumException">Too many passwords are waiting to be hashed.</exception>
    public Task<bool> MatchesAsync(string name, AuthUser? user, string password, IPAddress? address, CancellationToken cancellationToken)
    {
        var digest = HMACSHA256.HashData(_key, Encoding.UTF8.GetBytes($"{name.Length}:{name}{password}"));
        bool maySkipQueue;
        lock (_gate)
        {
            maySkipQueue = _pendingGuesses.Count < MaxPendingGuesses && !_pendingGuesses.Contains((name, address))
                && name.Length + password.Length <= MaxGuessLength;
            if (maySkipQueue && FindVerdict(user, digest) is { } verdict) return Task.FromResult(verdict);
            if (maySkipQueue) _pendingGuesses.Add((name, address));
        }

        return maySkipQueue
            ? queue.RunEvenIfAbandonedAsync(VerifyPendingGuess, cancellationToken)
            : queue.RunAsync(() => Verify(user, password, digest), cancellationToken);

        bool VerifyPendingGuess()
        {
            try
            {
                return Verify(user, password, digest);
            }
            finally
            {
                lock (_gate) _pendingGuesses.Remove((name, address));
            }
        }
    }

    /// <summary>A rejection includes the stored hash, so that it no longer applies when the user gets another password.</summary>
    private static string ToRejection(AuthUser? user, byte[] digest) =>
        Convert.ToHexString(digest) + Convert.ToHexString(user is null ? default : user.PasswordHash.Span);

    private bool? FindVerdict(AuthUser? user, byte[] digest)
    {
        if (user is not null && _accepted.TryGetValue(user, out var known) && CryptographicOperations.FixedTimeEquals(digest, known))
            return true;
        lock (_gate) return _rejected.Contains(ToRejection(user, digest)) ? false : null;
    }

    private bool Verify(AuthUser? user, string password, byte[] digest)
    {
        if (FindVerdict(user, digest) is { } verdict) return verdict;
        if (PasswordHash.Matches(password, user is null ? default : user.PasswordHash.Span) && user is not null)
        {
            _accepted.AddOrUpdate(user, digest);
            return true;
        }

        lock (_gate)
        {
            // A forgotten rejection only costs one more hash.
            if (_rejected.Count >= MaxRejections) _rejected.Clear();
            _rejected.Add(ToRejection(user, digest));
        }

        return false;
    }
}
