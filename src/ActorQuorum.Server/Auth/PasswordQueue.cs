using ActorQuorum.Server.Etcd;
using Grpc.Core;

namespace ActorQuorum.Server.Auth;

/// <summary>
/// Hashes passwords outside the actors, because hashing is slow. It uses at most half of the processors, and limits the number of callers.
/// </summary>
internal sealed class PasswordQueue : IDisposable
{
    /// <summary>The maximum number of callers, including those whose password is being hashed.</summary>
    public const int Limit = 32;

    private readonly SemaphoreSlim _slots = new(Math.Max(1, Environment.ProcessorCount / 2));
    private int _count;

    /// <summary>Waits until a processor is free, and runs <paramref name="work"/> on the thread pool.</summary>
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
