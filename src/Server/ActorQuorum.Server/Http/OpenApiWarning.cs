using ActorQuorum.Node;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.Server.Http;

/// <summary>
/// Logs a warning when other machines can use the API without authentication. It checks every second, and warns again only if
/// authentication was enabled in between.
/// </summary>
internal sealed class OpenApiWarning(IQuorumNode node, TimeProvider time, ILogger log) : IDisposable
{
    private static readonly TimeSpan s_period = TimeSpan.FromSeconds(1);

    private ITimer? _timer;
    private bool _wasOpen;

    /// <summary>Starts the periodic check.</summary>
    /// <param name="addresses">The non-loopback addresses that are not otherwise protected. If there are none, nothing is checked.</param>
    /// <param name="advice">The remedy to include in the warning.</param>
    public void Start(IReadOnlyList<string> addresses, string advice)
    {
        if (addresses.Count == 0) return;
        Check();
        _timer = time.CreateTimer(_ => Check(), null, s_period, s_period);

        void Check()
        {
            // Skip the check while the node cannot know whether authentication is enabled: it is still replaying changes to users, has
            // applied nothing yet, or is a voter that the cluster has not accepted yet.
            var served = IServedNode.Of(node);
            if (served is { IsReplayingAuth: true } || node.Status is { AppliedIndex: 0 } or { CanVote: false, Self.IsLearner: false })
                return;
            var isOpen = served is not { Auth.IsEnabled: true };

            // Warn only when the API changes from protected (or unchecked) to open.
            if (Interlocked.Exchange(ref _wasOpen, isOpen) || !isOpen) return;
            log.LogWarning(
                "etcd's API is open without authentication at {Addresses}: anyone who can connect can read, change and delete all keys. "
                + "{Advice}",
                string.Join(", ", addresses), advice);
        }
    }

    public void Dispose() => _timer?.Dispose();
}
