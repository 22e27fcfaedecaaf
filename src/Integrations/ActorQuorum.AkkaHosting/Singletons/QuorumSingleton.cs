using ActorQuorum.AkkaHosting.Gates;
using ActorQuorum.AkkaHosting.Membership;
using ActorQuorum.AkkaHosting.Nodes;
using ActorQuorum.Scheduling;
using ActorQuorum.Stores;
using Akka.Actor;
using Akka.Event;

namespace ActorQuorum.AkkaHosting.Singletons;

/// <summary>Implements <c>WithQuorumSingleton</c>: runs an actor only while the node in this process is the Raft leader.</summary>
/// <remarks>
/// In each term in which the node leads:
/// <list type="number">
/// <item>Check that the Akka.Cluster has not removed this process, and confirm the leadership.</item>
/// <item>Start the actor behind a <see cref="LeadershipGate"/>, and publish its path in the store for each node's
/// <see cref="SingletonProxy"/>.</item>
/// <item>Restart the actor if it stops.</item>
/// <item>When the leadership ends, stop the actor and delete its path.</item>
/// </list>
/// </remarks>
internal sealed class QuorumSingleton(ActorSystem system, ISingletonNode node, string name, Func<long, Props> props, TimeProvider time)
{
    private static readonly TimeSpan s_retryPause = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan s_restartPause = TimeSpan.FromSeconds(1);

    private readonly ILoggingAdapter _log = Logging.GetLogger(system, $"quorum-singleton-{name}");
    private readonly Bytes _key = SingletonLocation.GetKey(system.Name, name);

    /// <summary>Runs the singleton whenever this node is the leader, and returns a proxy for it.</summary>
    public static IActorRef Start(ActorSystem system, string name, Func<long, Props> props, TimeProvider time)
    {
        var node = QuorumSetup.GetNode(system);
        var address = ((ExtendedActorSystem)system).Provider.DefaultAddress;
        if (node.Members.Count > 1 && address.HasLocalScope)
        {
            throw new InvalidOperationException(
                $"The singleton '{name}' needs Akka.Remote or Akka.Cluster, because other nodes send messages to it: "
                + "call WithRemoting or WithClustering.");
        }

        Host(system, name, props, time);
        return system.ActorOf(Props.Create(() => new SingletonProxy(node, name)), $"{name}-proxy");
    }

    /// <summary>Runs the singleton whenever this node is the leader.</summary>
    public static void Host(ActorSystem system, string name, Func<long, Props> props, TimeProvider time) =>
        SingletonHost.For(system).Add(new QuorumSingleton(system, QuorumSetup.GetSingletonNode(system), name, props, time).LeadAsync);

    private async Task LeadAsync(NodeRole role, CancellationToken leadershipToken)
    {
        while (!system.WhenTerminated.IsCompleted)
        {
            try
            {
                await RunBehindGateAsync(role, leadershipToken).AnyContext();
                if (leadershipToken.IsCancellationRequested) return;
            }
            catch (Exception error) when (error is not OperationCanceledException || !leadershipToken.IsCancellationRequested)
            {
                // A failing singleton must not stop the program.
                _log.Error(error, "The singleton {0} could not start. Next attempt in {1} s", name, s_restartPause.TotalSeconds);
            }

            await Task.Delay(s_restartPause, time, leadershipToken).AnyContext();
        }
    }

    private async Task RunBehindGateAsync(NodeRole role, CancellationToken leadershipToken)
    {
        var gates = ActorGates.For(system);
        var gate = new LeadershipGate(node, role.Term, _key, time);
        while (!await IsMemberAsync(leadershipToken).AnyContext()
            || !await gate.ConfirmAsync(leadershipToken).AnyContext())
            await Task.Delay(s_retryPause, time, leadershipToken).AnyContext();

        var path = ((ExtendedActorSystem)system).Guardian.Path / $"{name}-{role.Term}";
        using var stopped = CancellationTokenSource.CreateLinkedTokenSource(leadershipToken);
        var confirming = gate.KeepOpenAsync(stopped.Token);
        gates.Add(path, gate);
        try
        {
            await RunAsync(role, path.Name, leadershipToken).AnyContext();
        }
        finally
        {
            gates.Remove(path, gate);
            await stopped.SignalAsync().AnyContext();
            await confirming.AnyContext(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <summary>
    /// Whether this process still belongs to its Akka.Cluster. It reads the store, because a removed process can become the leader before
    /// its periodic check notices the removal.
    /// </summary>
    private async Task<bool> IsMemberAsync(CancellationToken leadershipToken)
    {
        try
        {
            return await ClusterMembership.For(system).IsMemberAsync(leadershipToken).AnyContext();
        }
        catch (QuorumException)
        {
            return false;
        }
    }

    private async Task RunAsync(NodeRole role, string actorName, CancellationToken leadershipToken)
    {
        var actor = system.ActorOf(props(role.Term), actorName);
        var stopped = TerminationWatcher.WaitAsync(system, actor);
        _log.Info("The singleton {0} is starting as {1}", name, actor.Path);
        long revision;
        try
        {
            var path = actor.Path.ToSerializationFormatWithAddress(((ExtendedActorSystem)system).Provider.DefaultAddress);
            revision = await PublishAsync(new(role.Term, path), leadershipToken).AnyContext();
            await stopped.WaitAsync(leadershipToken).AnyContext(ConfigureAwaitOptions.SuppressThrowing);
            if (!leadershipToken.IsCancellationRequested)
                _log.Warning("The singleton {0} has stopped itself. Restarting it in {1} s", name, s_restartPause.TotalSeconds);
        }
        finally
        {
            // The actor finishes its current message. Messages still in its mailbox are not processed.
            system.Stop(actor);
            await stopped.AnyContext();
        }

        await UnpublishAsync(revision).AnyContext();
    }

    /// <summary>Stores the singleton's location, but never overwrites an entry written by a later leader.</summary>
    private async Task<long> PublishAsync(SingletonLocation location, CancellationToken leadershipToken)
    {
        while (true)
        {
            try
            {
                var entry = await node.Store.GetAsync(_key, cancellationToken: leadershipToken).AnyContext();
                if (SingletonLocation.From(entry) is not { } known || known.Term <= location.Term)
                {
                    var result = await node.Store.CompareAndSetAsync(_key, entry?.ModRevision ?? 0, location.ToString(), leadershipToken)
                        .AnyContext();
                    if (result.IsCommitted) return result.Revision;
                }
            }
            catch (QuorumException error) when (error.Error != QuorumError.Stopped)
            {
                _log.Debug("Could not publish the path of the singleton {0}, retrying: {1}", name, error.Message);
            }

            await Task.Delay(s_retryPause, time, leadershipToken).AnyContext();
        }
    }

    /// <summary>
    /// Deletes the entry, so that the proxies start buffering. A failure is harmless, because the next leader overwrites the entry.
    /// </summary>
    private async Task UnpublishAsync(long revision)
    {
        using var timeout = new CancellationTokenSource(TimeSpan.FromSeconds(1), time);
        try
        {
            await node.Store.CommitAsync(new StoreTransaction().WhenUnchanged(_key, revision).Delete(_key), timeout.Token).AnyContext();
        }
        catch (Exception error) when (error is QuorumException or OperationCanceledException)
        {
            _log.Debug("Could not delete the path of the singleton {0}: {1}", name, error.Message);
        }
    }
}
