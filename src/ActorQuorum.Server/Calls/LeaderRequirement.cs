using ActorQuorum.Core.Raft;
using Microsoft.AspNetCore.Http;

namespace ActorQuorum.Server.Calls;

/// <summary>
/// Handles etcd's <c>hasleader</c> header, which asks the node to fail a call instead of waiting for a leader. A node that cannot follow
/// its leader counts as having none, so that its clients move to another member.
/// </summary>
internal sealed class LeaderRequirement(IQuorumNode node, TimeProvider time)
{
    private const string Header = "hasleader";
    private const string GatewayHeader = "grpc-metadata-hasleader";

    // A stream is cancelled only after this many consecutive checks find no leader, so that watches survive a normal election.
    private const int MaxChecksWithoutLeader = 3;

    private static readonly TimeSpan s_period = TimeSpan.FromSeconds(1);

    /// <summary>Whether the request must fail because there is no leader.</summary>
    public bool ShouldReject(HttpRequest request) => RequiresLeader(request) && IsCutOff(node.Status);

    /// <summary>Cancels a stream when its client requires a leader and the node has none for three seconds.</summary>
    /// <returns>A handle that stops the monitoring when disposed, or null if the client does not require a leader.</returns>
    public IAsyncDisposable? Supervise(HttpContext stream) => RequiresLeader(stream.Request) ? new Supervision(node, time, stream) : null;

    /// <summary>Whether a stream was cancelled because there is no leader.</summary>
    public static bool IsLost(HttpContext stream) => stream.Features.Get<Supervision>() is { IsLeaderLost: true };

    private static bool IsCutOff(NodeStatus status) =>
        status.Leader.IsNone || (status.Trouble != MemberTrouble.None && status.Leader != status.Self.Id);

    private static bool RequiresLeader(HttpRequest request) =>
        request.Headers.ContainsKey(Header) || request.Headers.ContainsKey(GatewayHeader);

    private sealed class Supervision : IAsyncDisposable
    {
        private readonly IQuorumNode _node;
        private readonly HttpContext _stream;
        private readonly CancellationToken _aborted;
        private readonly CancellationTokenSource _cancellation;
        private readonly ITimer _timer;
        private int _checksWithoutLeader;

        public Supervision(IQuorumNode node, TimeProvider time, HttpContext stream)
        {
            _node = node;
            _stream = stream;
            _aborted = stream.RequestAborted;
            _cancellation = CancellationTokenSource.CreateLinkedTokenSource(_aborted);
            stream.RequestAborted = _cancellation.Token;
            stream.Features.Set(this);
            _timer = time.CreateTimer(static self => ((Supervision)self!).Check(), this, s_period, Timeout.InfiniteTimeSpan);
        }

        public bool IsLeaderLost => _checksWithoutLeader >= MaxChecksWithoutLeader;

        public async ValueTask DisposeAsync()
        {
            await _timer.DisposeAsync();
            _stream.RequestAborted = _aborted;
            _cancellation.Dispose();
        }

        private void Check()
        {
            _checksWithoutLeader = IsCutOff(_node.Status) ? _checksWithoutLeader + 1 : 0;
            if (IsLeaderLost)
            {
                _cancellation.Cancel();
            }
            else
            {
                _timer.Change(s_period, Timeout.InfiniteTimeSpan);
            }
        }
    }
}
