using ActorQuorum.Node.Instances;

namespace ActorQuorum.Server.Auth;

/// <summary>
/// Runs the deliberately slow password hashing of <see cref="AuthService"/> in a bounded queue on at most half of the CPU cores, so that a
/// burst of logins cannot starve the node's actors.
/// </summary>
internal sealed class PasswordQueue
{
    /// <summary>
    /// The maximum number of callers, including those whose password is being hashed. It is large because all clients of a node log in
    /// at once after a restart.
    /// </summary>
    public const int Limit = 1024;

    private static readonly TimeSpan s_maxWait = TimeSpan.FromSeconds(30);

    private readonly LongRunningWorkLimiter _hashing = new(Math.Max(1, Environment.ProcessorCount / 2));
    private int _count;

    /// <summary>Waits for a free slot, and runs <paramref name="work"/>.</summary>
    /// <exception cref="QuorumException">Too many callers are waiting.</exception>
    public async Task<T> RunAsync<T>(Func<T> work, CancellationToken cancellationToken)
    {
        try
        {
            if (Interlocked.Increment(ref _count) > Limit) throw Overloaded();
            return await _hashing.RunAsync(work, s_maxWait, cancellationToken);
        }
        catch (TimeoutException)
        {
            throw Overloaded();
        }
        finally
        {
            Interlocked.Decrement(ref _count);
        }
    }

    /// <summary>
    /// Like <see cref="RunAsync"/>, but <paramref name="work"/> keeps its place when the caller stops waiting. The caller must limit the
    /// number of such calls.
    /// </summary>
    public async Task<T> RunEvenIfAbandonedAsync<T>(Func<T> work, CancellationToken cancellationToken)
    {
        try
        {
            return await _hashing.RunAsync(work, Timeout.InfiniteTimeSpan, CancellationToken.None).WaitAsync(s_maxWait, cancellationToken);
        }
        catch (TimeoutException)
        {
            throw Overloaded();
        }
    }

    private static QuorumException Overloaded() => new(QuorumError.Overloaded, "too many passwords are waiting to be hashed");
}
