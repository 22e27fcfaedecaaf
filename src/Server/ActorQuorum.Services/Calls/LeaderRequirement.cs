using ActorQuorum.Node;

namespace ActorQuorum.Server.Calls;

/// <summary>
/// Implements etcd's <c>hasleader</c> header (<c>WithRequireLeader</c> in the Go client), which asks the node to fail a call instead of
/// waiting for a leader. A node that cannot follow its leader counts as having none, so that its clients move to another member.
/// </summary>
internal sealed class LeaderRequirement(IQuorumNode node, TimeProvider time)
{
    private const string Header = "hasleader";
    private const string GatewayHeader = "grpc-metadata-hasleader";

    // A stream is cancelled only after this many consecutive checks find no leader, so that watches survive a normal election.
    private const int MaxChecksWithoutLeader = 3;

    private static readonly TimeSpan s_period = TimeSpan.FromSeconds(1);

    /// <summary>
    /// Whether the node is drained (unhealthy, and no longer serving data), in which case <c>DrainGate</c> rejects the call with an
    /// error that more clients retry.
    /// </summary>
    private bool IsDrained => IServedNode.Of(node)?.View?.DrainReason is not null;

    /// <summary>
    /// Whether the request must fail because it requires a leader and the node is cut off: it has no leader, or is an unhealthy follower.
    /// </summary>
    public bool ShouldReject(ClientCall call) => RequiresLeader(call) && node.Status.IsCutOff && !IsDrained;

    /// <summary>Cancels a stream when its client requires a leader and the node has none for three seconds.</summary>
    /// <returns>A handle that stops the monitoring when disposed, or null if the client does not require a leader.</returns>
    public IAsyncDisposable? Supervise(ClientCall stream) => RequiresLeader(stream) ? new Supervision(node, time, stream) : null;

    private static bool RequiresLeader(ClientCall call) => call.GetHeader(Header).Count > 0 || call.GetHeader(GatewayHeader).Count > 0;

    private sealed class Supervision : IAsyncDisposable
    {
        private readonly IQuorumNode _node;
        private readonly ClientCall _stream;
        private readonly CancellationToken _aborted;
        private readonly CancellationTokenSource _cancellation;
        private readonly ITimer _timer;
        private int _checksWithoutLeader;

        public Supervision(IQuorumNode node, TimeProvider time, ClientCall stream)
        {
            _node = node;
            _stream = stream;
            _aborted = stream.Aborted;
            _cancellation = CancellationTokenSource.CreateLinkedTokenSource(_aborted);
            stream.Aborted = _cancellation.Token;
            _timer = time.CreateTimer(static self => ((Supervision)self!).Check(), this, s_period, Timeout.InfiniteTimeSpan);
        }

        public async ValueTask DisposeAsync()
        {
            await _timer.DisposeAsync();
            _stream.Aborted = _aborted;
            _cancellation.Dispose();
        }

        private void Check()
        {
            _checksWithoutLeader = _node.Status.IsCutOff ? _checksWithoutLeader + 1 : 0;
            if (_checksWithoutLeader >= MaxChecksWithoutLeader)
            {
                _stream.HasLostLeader = true;
                _cancellation.Cancel();
            }
            else
            {
                _timer.Change(s_period, Timeout.InfiniteTimeSpan);
            }
        }
    }
}
