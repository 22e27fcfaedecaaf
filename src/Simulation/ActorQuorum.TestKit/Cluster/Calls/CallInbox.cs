using ActorQuorum.Scheduling;
using ActorQuorum.Server.Calls;
using Grpc.Core;

namespace ActorQuorum.TestKit.Cluster.Calls;

/// <summary>
/// The queue of serialized messages that have arrived at the client or server end of a simulated gRPC call. <see cref="Read"/> exposes it
/// as a gRPC stream reader.
/// </summary>
internal sealed class CallInbox
{
    private readonly Queue<byte[]> _messages = [];
    private readonly ChangeSignal _changed = new();
    private RpcException? _error;

    public bool HasEnded { get; private set; }

    public void Add(byte[] message)
    {
        if (!HasEnded) _messages.Enqueue(message);
        _changed.Set();
    }

    public void End(RpcException? error = null)
    {
        if (HasEnded) return;
        HasEnded = true;
        _error = error;
        _changed.Set();
    }

    public IAsyncStreamReader<T> Read<T>(Marshaller<T> marshaller) => new Reader<T>(this, marshaller);

    private sealed class Reader<T>(CallInbox inbox, Marshaller<T> marshaller) : IAsyncStreamReader<T>
    {
        public T Current { get; private set; } = default!;

        public async Task<bool> MoveNext(CancellationToken cancellationToken)
        {
            // Yield before each buffered message, so that the service can process the previous one. Otherwise its request queue would fill
            // up and it would wait on a SemaphoreSlim, which resumes on the real thread pool, outside the simulation.
            if (inbox._messages.Count > 0) await Task.CompletedTask.AnyContext(ConfigureAwaitOptions.ForceYielding);
            while (inbox._messages.Count == 0 && !inbox.HasEnded) await inbox._changed.WaitAsync(cancellationToken).AnyContext();
            if (!inbox._messages.TryDequeue(out var message)) return inbox._error is null ? false : throw inbox._error;
            Current = marshaller.ContextualDeserializer(new EncodedPayload(message));
            return true;
        }
    }
}
