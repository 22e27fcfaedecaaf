using System.Buffers;
using System.Buffers.Binary;
using System.Buffers.Text;
using System.Collections.Concurrent;
using System.Security.Cryptography;
using System.Text;
using ActorQuorum.Commands;

namespace ActorQuorum.StateMachine.Auth;

/// <summary>
/// Issues and validates user tokens. A token is signed with the key in the replicated state, so every member accepts it. A token
/// becomes invalid if the user is deleted, the password changes or authentication is disabled, and a token of the web page also when its
/// user logs out. A member also rejects a token that has not been used on that member for <see cref="IdleTime"/>.
/// </summary>
/// <param name="time">The clock. The clock skew between members must be less than <see cref="IdleTime"/>.</param>
internal sealed class AuthTokens(TimeProvider time)
{
    /// <summary>
    /// The default of <see cref="IdleTime"/>, as in etcd. It is also the tolerated clock skew: a token whose issue time is this far in the
    /// future is rejected.
    /// </summary>
    public static readonly TimeSpan DefaultIdleTime = TimeSpan.FromMinutes(5);

    // A token is the Base64Url text of: issue time (8 bytes), the user's credential revision (8 bytes), user name, and HMAC.
    private const int RevisionOffset = sizeof(long);
    private const int NameOffset = RevisionOffset + sizeof(long);
    private const int SignatureBytes = HMACSHA256.HashSizeInBytes;

    /// <summary>Precedes a token that ends at a logout. Its signature also covers <see cref="AuthUser.Logouts"/>.</summary>
    private const string PagePrefix = "page.";

    // Only tokens with a valid signature are cached, so this limit is hard to reach. A token that does not fit into the cache expires
    // one IdleTime after it was issued, even if it is in use.
    private const int MaxCachedTokens = 100_000;

    private readonly ConcurrentDictionary<string, CachedToken> _cache = new(StringComparer.Ordinal);

    /// <summary>
    /// Signs tokens while the cluster has no key and this node cannot set one, so that an administrator can log in without a quorum.
    /// </summary>
    private readonly byte[] _ownKey = RandomNumberGenerator.GetBytes(SignatureBytes);
    private long _prunedAt = time.GetTimestamp();

    public TimeSpan IdleTime { get; init; } = DefaultIdleTime;

    /// <summary>The age at which a token expires even if it is in use, or null for no limit.</summary>
    public TimeSpan? MaxAge { get; init; }

    /// <summary>Creates a token. The user's password must already have been verified.</summary>
    public string Issue(AuthState auth, AuthUser user, bool endsAtLogout = false)
    {
        var token = new byte[NameOffset + Encoding.UTF8.GetByteCount(user.Name) + SignatureBytes];
        BinaryPrimitives.WriteInt64LittleEndian(token, time.GetUtcNow().ToUnixTimeMilliseconds());
        BinaryPrimitives.WriteInt64LittleEndian(token.AsSpan(RevisionOffset), user.CredentialRevision);
        Encoding.UTF8.GetBytes(user.Name, token.AsSpan(NameOffset));
        Sign(auth, user, endsAtLogout, token.AsSpan(..^SignatureBytes), token.AsSpan(^SignatureBytes..));
        return (endsAtLogout ? PagePrefix : "") + Base64Url.EncodeToString(token);
    }

    /// <summary>Returns the caller that a token identifies, or null if the token is invalid.</summary>
    public Caller? Find(AuthState auth, string token)
    {
        if (_cache.TryGetValue(token, out var cached) && cached.Key.Span.SequenceEqual(auth.TokenKey.Span))
        {
            if (time.GetElapsedTime(cached.LastTimestamp) > IdleTime || time.GetUtcNow() - cached.IssuedAt >= MaxAge
                || auth.FindUser(cached.Caller, out var user) is not null || (EndsAtLogout(token) && user.Logouts != cached.Logouts))
            {
                _cache.TryRemove(token, out _);
                return null;
            }

            cached.LastTimestamp = time.GetTimestamp();
            return cached.Caller;
        }

        if (Verify(auth, token) is not var (caller, issuedAt)) return null;
        Prune();
        if (_cache.Count < MaxCachedTokens)
            _cache[token] = new(caller, auth.TokenKey, issuedAt, auth.Users[caller.User!].Logouts) { LastTimestamp = time.GetTimestamp() };
        return caller;
    }

    /// <summary>Reads the user name from a token without verifying the signature, so the name may be forged.</summary>
    /// <returns>The name, or null if the token is malformed.</returns>
    public static string? ReadUser(string token) =>
        Decode(token) is { } bytes ? Encoding.UTF8.GetString(bytes.AsSpan()[NameOffset..^SignatureBytes]) : null;

    private static bool EndsAtLogout(string token) => token.StartsWith(PagePrefix, StringComparison.Ordinal);

    private static byte[]? Decode(string text)
    {
        var token = text.AsSpan(EndsAtLogout(text) ? PagePrefix.Length : 0);
        var bytes = new byte[Base64Url.GetMaxDecodedLength(token.Length)];
        var status = Base64Url.DecodeFromChars(token, bytes, out _, out var length);
        if (status != OperationStatus.Done || length <= NameOffset + SignatureBytes) return null;

        // The decoder ignores whitespace and padding. Reject tokens that contain either, so that variants of one token cannot fill the
        // cache.
        return token.Length == Base64Url.GetEncodedLength(length) ? bytes[..length] : null;
    }

    /// <summary>Signs a token. The signature also covers the password hash, so that a new password invalidates the user's tokens.</summary>
    private void Sign(AuthState auth, AuthUser user, bool endsAtLogout, ReadOnlySpan<byte> content, Span<byte> signature)
    {
        using var hash = IncrementalHash.CreateHMAC(HashAlgorithmName.SHA256, auth.TokenKey.IsEmpty ? _ownKey : auth.TokenKey.Span);
        hash.AppendData(content);
        hash.AppendData(user.PasswordHash.Span);
        if (endsAtLogout)
        {
            Span<byte> logouts = stackalloc byte[sizeof(long)];
            BinaryPrimitives.WriteInt64LittleEndian(logouts, user.Logouts);
            hash.AppendData(logouts);
        }

        hash.GetHashAndReset(signature);
    }

    private (Caller Caller, DateTimeOffset IssuedAt)? Verify(AuthState auth, string token)
    {
        if (Decode(token) is not { } bytes) return null;
        var content = bytes.AsSpan(..^SignatureBytes);
        var caller = new Caller(
            CallerKind.User,
            Encoding.UTF8.GetString(content[NameOffset..]),
            BinaryPrimitives.ReadInt64LittleEndian(content[RevisionOffset..]));

        // A user without a password never gets a token, and has no secret hash that would protect the signature.
        if (auth.FindUser(caller, out var user) is not null || user.PasswordHash.IsEmpty) return null;
        Span<byte> signature = stackalloc byte[SignatureBytes];
        Sign(auth, user, EndsAtLogout(token), content, signature);
        if (!CryptographicOperations.FixedTimeEquals(signature, bytes.AsSpan(^SignatureBytes..))) return null;
        var issuedAt = DateTimeOffset.FromUnixTimeMilliseconds(BinaryPrimitives.ReadInt64LittleEndian(content));
        var age = time.GetUtcNow() - issuedAt;

        // Reject a token from too far in the future, or one that is too old. This member has no record of the token's use, so its idle time
        // counts from when it was issued.
        return age <= -DefaultIdleTime || age >= IdleTime || age >= MaxAge ? null : (caller, issuedAt);
    }

    private void Prune()
    {
        var prunedAt = Volatile.Read(ref _prunedAt);
        if (time.GetElapsedTime(prunedAt) < IdleTime) return;
        if (Interlocked.CompareExchange(ref _prunedAt, time.GetTimestamp(), prunedAt) != prunedAt) return;
        foreach (var (token, cached) in _cache)
            if (time.GetElapsedTime(cached.LastTimestamp) > IdleTime) _cache.TryRemove(token, out _);
    }

    private sealed record CachedToken(Caller Caller, ReadOnlyMemory<byte> Key, DateTimeOffset IssuedAt, long Logouts)
    {
        public long LastTimestamp
        {
            get => Volatile.Read(ref field);
            set => Volatile.Write(ref field, value);
        }
    }
}
