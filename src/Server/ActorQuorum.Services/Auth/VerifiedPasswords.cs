using System.Runtime.CompilerServices;
using System.Security.Cryptography;
using System.Text;
using ActorQuorum.StateMachine.Auth;

namespace ActorQuorum.Server.Auth;

/// <summary>
/// Verifies passwords for <see cref="AuthService"/>, and caches a keyed digest of each correct password to skip the slow hash next time,
/// because etcd's Go client logs in again for every stream.
/// </summary>
/// <remarks>
/// Call it only through the <see cref="PasswordQueue"/>. A wrong guess then always occupies a queue slot for one slow hash, so the cache
/// does not make guessing faster.
/// </remarks>
internal sealed class VerifiedPasswords
{
    private readonly byte[] _key = RandomNumberGenerator.GetBytes(HMACSHA256.HashSizeInBytes);

    // Every change to a user creates a new object, so an entry cannot outlive its password.
    private readonly ConditionalWeakTable<AuthUser, byte[]> _digests = [];

    /// <summary>Hashes the password of an unknown user too, so that the response time does not reveal which users exist.</summary>
    public bool Matches(AuthUser? user, string password)
    {
        var digest = HMACSHA256.HashData(_key, Encoding.UTF8.GetBytes(password));
        if (user is not null && _digests.TryGetValue(user, out var known) && CryptographicOperations.FixedTimeEquals(digest, known))
            return true;
        if (!PasswordHash.Matches(password, user is null ? default : user.PasswordHash.Span) || user is null) return false;
        _digests.AddOrUpdate(user, digest);
        return true;
    }
}
