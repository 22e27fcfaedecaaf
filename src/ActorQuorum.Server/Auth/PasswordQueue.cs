using ActorQuorum.Server.Etcd;
using Grpc.Core;

namespace ActorQuorum.Server.Auth;

/// <summary>
/// Runs slow password hashing outside the actors. The queue is bounded, and uses at most half of the CPU cores.
/// </summary>
internal sealed class PasswordQueue : IDisposable
{
    /// <summary>The maximum number of callers, including those whose password is being hashed.</summary>
    public const int Limit = 32;

    private readonly SemaphoreSlim _slots = new(Math.Max(1, Environment.ProcessorCount / 2));
    private int _count;

    /// <summary>Waits for a free slot, and runs <paramref name="work"/> on the thread pool.</summary>
    /// <exception cref="RpcException">Too many callers are waiting.</exception>
    public async Task<T> RunAsync<T>(Func<T> work, CancellationToken cancellationToken)
    {
        try
        {
            if (Interlocked.Increment(ref _count) > Limit) throw ErrorTable.TooManyRequests.ToException();
            await _slots.WaitAsync(cancellationToken);
            try
            {
                return await Task.Run(work, CancellationToken.None);
            }
            finally
            {
                _slots.Release();
            }
        }
        finally
        {
            Interlocked.Decrement(ref _count);
        }
    }

    public void Dispose() => _slots.Dispose();
}
