using System.Globalization;
using ActorQuorum.Locks;
using ActorQuorum.Stores;
using Akka;
using Akka.Actor;
using Akka.Event;

namespace ActorQuorum.AkkaHosting.Discovery;

/// <summary>Keeps an endpoint in the store until the actor system shuts down. It registers again whenever its lease is lost.</summary>
#pragma warning disable CA1001 // The registration ends with the actor system, and the token source holds only memory.
internal sealed class ServiceRegistration(ActorSystem system, string service, ServiceEndpoint endpoint, TimeSpan timeToLive)
#pragma warning restore CA1001
{
    private static readonly TimeSpan s_retryPause = TimeSpan.FromMilliseconds(500);

    private readonly QuorumStore _store = QuorumSetup.GetStore(system);
    private readonly string _prefix = ServiceEndpoint.GetPrefix(service);
    private readonly CancellationTokenSource _stopping = new();
    private bool _hasLoggedFailure;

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

    private async Task RunAsync()
    {
        while (!_stopping.IsCancellationRequested)
        {
            try
            {
                await HoldAsync().ConfigureAwait(false);
            }
            catch (QuorumException error) when (!_hasLoggedFailure)
            {
                _hasLoggedFailure = true;
                system.Log.Warning("Cannot register this process under {0} in the quorum, retrying: {1}", _prefix, error.Message);
            }
            catch (Exception error) when (error is QuorumException or OperationCanceledException)
            {
                // The failure is already logged, the lease is lost, or the system is stopping.
            }

            await Task.Delay(s_retryPause, _stopping.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private async Task HoldAsync()
    {
        var time = QuorumSetup.GetLockOptions(system).Time;
        await using var lease = await RenewedLease.GrantAsync(_store.Leases, timeToLive, time).ConfigureAwait(false);
        using var end = CancellationTokenSource.CreateLinkedTokenSource(_stopping.Token, lease.Lost);
        var key = string.Create(CultureInfo.InvariantCulture, $"{_prefix}{lease.Id:x}");
        await _store.PutAsync(key, endpoint.ToBytes(), lease.Id, end.Token).ConfigureAwait(false);
        _hasLoggedFailure = false;
        await Task.Delay(Timeout.InfiniteTimeSpan, end.Token).ConfigureAwait(false);
    }
}
