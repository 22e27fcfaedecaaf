using ActorQuorum.Node;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.Server.Http;

/// <summary>Logs a warning if other machines can use the API without a login, once each time this becomes true.</summary>
internal sealed class OpenApiWarning(IQuorumNode node, TimeProvider time, ILogger log) : IDisposable
{
    private static readonly TimeSpan s_period = TimeSpan.FromSeconds(1);

    private ITimer? _timer;
    private bool _wasOpen;

    /// <summary>Begins to check whether authentication is enabled.</summary>
    /// <param name="addresses">The addresses beyond loopback that nothing else protects. There may be none.</param>
    /// <param name="advice">How to protect them.</param>
    public void Start(IReadOnlyList<string> addresses, string advice)
    {
        if (addresses.Count == 0) return;
        Check();
        _timer = time.CreateTimer(_ => Check(), null, s_period, s_period);

        void Check()
        {
            // A node knows the users only after it has applied its cluster's log.
            var served = IServedNode.Of(node);
            if (served is { IsReplayingAuth: true } || node.Status is { AppliedIndex: 0 } or { CanVote: false, Self.IsLearner: false })
                return;
            var isOpen = served is not { Auth.IsEnabled: true };
            if (Interlocked.Exchange(ref _wasOpen, isOpen) || !isOpen) return;
            log.LogWarning(
                "etcd's API is open without authentication at {Addresses}: anyone who can connect can read, change and delete all keys. "
                + "{Advice}",
                string.Join(", ", addresses), advice);
        }
    }

    public void Dispose() => _timer?.Dispose();
}
