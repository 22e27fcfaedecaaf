using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using Google.Protobuf;
using Grpc.Core;

namespace ActorQuorum.Tests.Clients;

/// <summary>A fake node's end of a stream of calls.</summary>
internal sealed class FakeCallStream(FakeServer node) : IClientStreamWriter<CallBatch>, IAsyncStreamReader<AnswerBatch>
{
    public const string Method = "streamed";

    private readonly Queue<AnswerBatch?> _answers = new([new AnswerBatch()]);
    private TaskCompletionSource? _news;

    public WriteOptions? WriteOptions { get; set; }

    public AnswerBatch Current { get; private set; } = new();

    public AsyncDuplexStreamingCall<CallBatch, AnswerBatch> Open() =>
        new(this, this, Task.FromResult(Metadata.Empty), () => Status.DefaultSuccess, () => [], () => Add(null));

    public Task CompleteAsync() => Task.CompletedTask;

    public Task WriteAsync(CallBatch message) => Task.WhenAll(message.Calls.Select(AnswerAsync));

    public async Task<bool> MoveNext(CancellationToken cancellationToken)
    {
        _news = new();
        if (_answers.Count == 0) await _news.Task;
        if (_answers.Dequeue() is not { } next) return false;

        Current = next;
        return true;
    }

    private void Add(AnswerBatch? batch)
    {
        _answers.Enqueue(batch);
        _news?.TrySetResult();
    }

    private async Task AnswerAsync(StreamedCall call)
    {
        Metadata headers = call.Number.IsEmpty ? [] : [new(WriteEnvelope.NumberHeader, call.Number.ToByteArray())];
        var response = (ByteString)await node.AnswerAsync(new(Method, call.Request, headers, CancellationToken.None), mark: null);
        Add(new() { Answers = { new StreamedAnswer { Id = call.Id, Response = response } } });
    }
}
