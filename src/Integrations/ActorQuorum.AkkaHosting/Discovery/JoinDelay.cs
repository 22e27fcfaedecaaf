using System.Diagnostics;
using Akka.Actor;
using Akka.Cluster;
using Akka.Event;

namespace ActorQuorum.AkkaHosting.Discovery;

/// <summary>
/// Provides the delay between the polls of <see cref="ClusterFormation"/> while a process waits to join an Akka.Cluster. It logs the reason
/// every 10 seconds, and shuts the actor system down when Akka's <c>shutdown-after-unsuccessful-join-seed-nodes</c> has elapsed.
/// </summary>
internal sealed class JoinDelay(Cluster cluster)
{
    private static readonly TimeSpan s_pause = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan s_logInterval = TimeSpan.FromSeconds(10);

    private readonly Stopwatch _sinceStart = Stopwatch.StartNew();
    private TimeSpan _nextLog = s_logInterval;

    public Task PauseAsync(string reason, CancellationToken cancellationToken)
    {
        var waited = _sinceStart.Elapsed;
        if (waited > cluster.Settings.ShutdownAfterUnsuccessfulJoinSeedNodes)
        {
            cluster.System.Log.Error("Shutting down after {0:F0} s without joining the Akka.Cluster: {1}", waited.TotalSeconds, reason);
            _ = CoordinatedShutdown.Get(cluster.System).Run(CoordinatedShutdown.ClusterJoinUnsuccessfulReason.Instance);
        }
        else if (waited > _nextLog)
        {
            _nextLog = waited + s_logInterval;
            cluster.System.Log.Warning("Still waiting to join the Akka.Cluster after {0:F0} s: {1}", waited.TotalSeconds, reason);
        }

        return Task.Delay(s_pause, cancellationToken);
    }
}
