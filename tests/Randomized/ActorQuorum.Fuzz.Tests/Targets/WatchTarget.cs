using System.IO.Pipelines;
using ActorQuorum.Etcd;
using ActorQuorum.Fuzz.Tests.Running;
using ActorQuorum.Server.Watches;
using ActorQuorum.StateMachine;
using Google.Protobuf;
using Grpc.Core;

namespace ActorQuorum.Fuzz.Tests.Targets;

internal static class WatchTarget
{
    private static readonly KeyValueStore s_store = StoreTargets.NewStore(withUsers: false);
    private static readonly Node s_node = new();
    private static readonly WatchRequest s_large = new() { CreateRequest = new() { Key = ByteString.CopyFrom(new byte[3000]) } };

    /// <summary>The stream gets each request twice, and sends the answers and events.</summary>
    public static FuzzTarget Requests { get; } = new(
        "watch requests", [.. SampleMessages.Of(WatchRequest.Descriptor).Append(s_large).Select(request => request.ToByteArray())],
        static bytes =>
    {
        var request = WatchBinding.Parse(bytes);
        using var cancellation = new CancellationTokenSource();
        var options = new WatchServiceOptions { FragmentBytes = 10 };
        using var batches = new SharedBatches(new(), TimeProvider.System);
        using var stream = new WatchStream(s_node, s_store.Watches, options, new(), _ => null, new ManualTime())
        {
            Batches = batches,
        };
        stream.EnqueueAsync(request, default).GetAwaiter().GetResult();

        // A large request fills the queue, which nothing reads yet, so the attempt to enqueue it again must be cancelled.
        using var patience = new CancellationTokenSource();
        var repeating = stream.EnqueueAsync(request, patience.Token);
        patience.Cancel();
        repeating.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing).GetAwaiter().GetResult();

        // Everything here completes synchronously, so all responses have been sent when SendAsync returns.
        var output = new WatchOutput(new Client(), PipeWriter.Create(Stream.Null), new ManualTime(), cancellation.Token);
        var sending = stream.SendAsync(output, cancellation.Token);
        if (sending.IsFaulted) sending.GetAwaiter().GetResult();
        cancellation.Cancel();
    })
    { ExpectedExceptions = [typeof(InvalidProtocolBufferException), typeof(RpcException)] };

    private sealed class Client : IServerStreamWriter<EncodedWatchResponse>
    {
        public WriteOptions? WriteOptions { get; set; }

        public Task WriteAsync(EncodedWatchResponse message) => Task.CompletedTask;
    }

    private sealed class Node : IQuorumNode
    {
        private static readonly MemberInfo s_self = new(new(1), "n1", "", "");

        public NodeStatus Status { get; } = new()
        {
            ClusterId = 1, Self = s_self, Members = [s_self], Role = ActorQuorum.Role.Leader, Term = 1, Leader = s_self.Id,
            LastIndex = 1, CommitIndex = 1, AppliedIndex = 1, Revision = 1, LogSizeBytes = 1, CanVote = true,
        };

        public Task Completion => Task.CompletedTask;

        public Task<CommandResult> ProposeAsync(ReadOnlyMemory<byte> command, CancellationToken cancellationToken = default) =>
            throw new NotSupportedException();

        public Task<CommandResult> QueryAsync(
            ReadOnlyMemory<byte> query, Consistency consistency, CancellationToken cancellationToken = default) =>
            throw new NotSupportedException();
    }
}
