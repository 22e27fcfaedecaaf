using System.Diagnostics;
using Akka.Actor;
using Akka.Cluster;

namespace ActorQuorum.AkkaHosting.Discovery;

/// <summary>
/// One attempt of <see cref="ClusterFormation"/> to bootstrap an Akka.Cluster, or to join it by trying its registered members in turn. The
/// process must hold its key in <see cref="MemberKeys"/> until <see cref="EndAsync"/> has completed.
/// </summary>
/// <param name="cluster">The cluster extension.</param>
/// <param name="keys">The keys of the cluster's processes.</param>
/// <param name="joinDelay">Delays each poll, and logs what the attempt is waiting for.</param>
internal sealed class JoinAttempt(Cluster cluster, MemberKeys keys, JoinDelay joinDelay)
{
    private static readonly TimeSpan s_timePerContact = TimeSpan.FromSeconds(2);

    /// <summary>The member that was asked last, or null.</summary>
    public Contact? Contact { get; private set; }

    private bool HasJoined => !cluster.State.Members.IsEmpty;

    /// <summary>Bootstraps a new cluster by joining this process's own address.</summary>
    public async Task BootstrapAsync(CancellationToken cancellationToken)
    {
        cluster.Join(cluster.SelfAddress);
        while (!HasJoined) await joinDelay.PauseAsync("the new cluster is starting", cancellationToken).ConfigureAwait(false);
    }

    /// <summary>Returns when this process has joined, or when no registered member is left.</summary>
    /// <exception cref="QuorumException">The store did not respond.</exception>
    public async Task JoinAsync(CancellationToken cancellationToken)
    {
        var requests = 0;
        var sinceRequest = new Stopwatch();
        while (!HasJoined)
        {
            var (_, contacts) = await keys.ReadAsync(cancellationToken).ConfigureAwait(false);
            if (contacts.Length == 0 || HasJoined) return;
            if (requests == 0 || sinceRequest.Elapsed > s_timePerContact)
            {
                Contact = contacts[requests++ % contacts.Length];
                sinceRequest.Restart();
                cluster.Join(Contact.Address);
            }

            await joinDelay.PauseAsync($"the member {Contact!.Address} does not respond", cancellationToken).ConfigureAwait(false);
        }
    }

    /// <summary>Ends the attempt, so that a late response to the join request is ignored.</summary>
    /// <returns>Whether this process has joined. If not, it cannot become a member without a new attempt.</returns>
    public async Task<bool> EndAsync(CancellationToken cancellationToken)
    {
        if (HasJoined) return true;

        // Akka has no method that cancels a join, so join an address with a wrong system name. Akka drops the pending request, and then
        // rejects the new one.
        cluster.Join(cluster.SelfAddress.WithSystem($"{cluster.SelfAddress.System}-cancelled-join"));

        // Ask the cluster actor for its state instead of reading Cluster.State, which can be outdated. The actor handles messages in order,
        // so its response reflects the cancellation.
        var isMember = new TaskCompletionSource<bool>(TaskCreationOptions.RunContinuationsAsynchronously);
        cluster.System.SystemActorOf(Props.Create(() => new StateQuery(cluster, isMember)).WithDeploy(Deploy.Local));
        return await isMember.Task.WaitAsync(cancellationToken).ConfigureAwait(false);
    }

    private sealed class StateQuery(Cluster cluster, TaskCompletionSource<bool> isMember) : UntypedActor
    {
        protected override void PreStart() => cluster.SendCurrentClusterState(Self);

        protected override void OnReceive(object message)
        {
            if (message is not ClusterEvent.CurrentClusterState state) return;
            isMember.SetResult(!state.Members.IsEmpty);
            Context.Stop(Self);
        }
    }
}
