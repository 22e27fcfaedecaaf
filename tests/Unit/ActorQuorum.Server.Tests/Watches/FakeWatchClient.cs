using System.Threading.Channels;
using ActorQuorum.Server.Watches;
using Grpc.Core;

namespace ActorQuorum.Server.Tests.Watches;

/// <summary>Collects the answers of a watch stream. A blocked client does not complete their writes.</summary>
internal sealed class FakeWatchClient : IServerStreamWriter<EncodedWatchResponse>
{
    private readonly Channel<EncodedWatchResponse> _answers = Channel.CreateUnbounded<EncodedWatchResponse>();
    private volatile TaskCompletionSource? _blocked;

    public bool IsBlocked
    {
        set
        {
            if (value) _blocked = new(TaskCreationOptions.RunContinuationsAsynchronously);
            else Interlocked.Exchange(ref _blocked, null)?.SetResult();
        }
    }

    public int Waiting => _answers.Reader.Count;

    public WriteOptions? WriteOptions { get; set; }

    public Task WriteAsync(EncodedWatchResponse message)
    {
        // Read the field first, because the test may block the next write as soon as it receives this message.
        var blocked = _blocked;
        _answers.Writer.TryWrite(message);
        return blocked?.Task ?? Task.CompletedTask;
    }

    public Task<EncodedWatchResponse> NextAsync() => _answers.Reader.ReadAsync().AsTask().InTime();
}
