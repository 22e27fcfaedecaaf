using ActorQuorum.Runtime;
using ActorQuorum.Server.Etcd;
using Grpc.Core;

namespace ActorQuorum.Server.Auth;

/// <summary>
/// Runs slow password hashing outside the actors. The queue is bounded, and uses at most half of the CPU cores.
/// </summary>
internal sealed class PasswordQueue
{
    /// <summary>The maximum number of callers, including those whose password is being hashed.</summary>
    public const int Limit = 32;

    private readonly ExpensiveWork _hashing = new(Math.Max(1, Environment.ProcessorCount / 2));
    private int _count;

    /// <summary>Waits for a free slot, and runs <paramref name="work"/>.</summary>
    /// <exception cref="RpcException">Too many callers are waiting.</exception>
    public async Task<T> RunAsync<T>(Func<T> work, CancellationToken cancellationToken)
    {
        try
        {
            if (Interlocked.Increment(ref _count) > Limit) throw ErrorTable.TooManyRequests.ToException();
            return await _hashing.RunAsync(work, Timeout.InfiniteTimeSpan, cancellationToken);
        }
        finally
        {
            Interlocked.Decrement(ref _count);
        }
    }
}
