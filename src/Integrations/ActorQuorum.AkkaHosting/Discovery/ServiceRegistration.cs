using System.Globalization;
using ActorQuorum.Locks;
using ActorQuorum.Stores;
using Akka;
using Akka.Actor;
using Akka.Event;

namespace ActorQuorum.AkkaHosting.Discovery;

/// <summary>
/// Registers this process for <see cref="QuorumServiceDiscovery"/>: it keeps the endpoint in the store as a leased key until the actor
/// system shuts down.
/// </summary>
#pragma warning disable CA1001 // The registration ends with the actor system, and the token source holds only memory.
internal sealed class ServiceRegistration(ActorSystem system, string service, ServiceEndpoint endpoint, TimeSpan timeToLive)
#pragma warning restore CA1001
{
    private readonly QuorumStore _store = QuorumSetup.GetStore(system);
    private readonly string _prefix = ServiceEndpoint.GetPrefix(service);
    private readonly CancellationTokenSource _stopping = new();

    public void Start()
    {
        var run = Task.Run(RunAsync);
        system.WhenTerminated.ContinueWith(_ => _stopping.Cancel(), TaskScheduler.Default);
        CoordinatedShutdown.Get(system).AddTask(CoordinatedShutdown.PhaseBeforeServiceUnbind, "quorum-discovery", async () =>
        {
            await _stopping.CancelAsync().ConfigureAwait(false);
            await run.ConfigureAwait(false);
            return Done.Instance;
        });
    }

    private Task RunAsync()
    {
        var key = string.Create(CultureInfo.InvariantCulture, $"{_prefix}{QuorumLeases.NewLeaseId():x}");
        return new LeasedKey(_store, key, endpoint.ToBytes(), timeToLive, QuorumSetup.GetLockOptions(system).Time)
        {
            Failed = error =>
                system.Log.Warning("Cannot register this process under {0} in ActorQuorum, retrying: {1}", _prefix, error.Message),
        }.KeepAsync(_stopping.Token);
    }
}
