using Grpc.Core;

namespace ActorQuorum.Chaos.Pressure;

/// <summary>Activities that run side by side until they are stopped.</summary>
internal sealed class Loops(CancellationToken aborted) : IAsyncDisposable
{
    private readonly CancellationTokenSource _stop = CancellationTokenSource.CreateLinkedTokenSource(aborted);
    private readonly List<Task> _running = [];

    public void Start(Func<CancellationToken, Task> loop) => _running.Add(Task.Run(() => RunAsync(loop)));

    /// <summary>Stops the activities, and throws the exception of any that has failed.</summary>
    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await Task.WhenAll(_running);
        _stop.Dispose();
    }

    private async Task RunAsync(Func<CancellationToken, Task> loop)
    {
        try
        {
            await loop(_stop.Token);
        }
        catch (Exception e) when (_stop.IsCancellationRequested && e is OperationCanceledException or RpcException)
        {
            // This is how a loop ends.
        }
    }
}
