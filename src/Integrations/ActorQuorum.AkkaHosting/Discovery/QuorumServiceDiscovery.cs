using System.Globalization;
using System.Net;
using ActorQuorum.AkkaHosting.Discovery;
using ActorQuorum.Locks;
using ActorQuorum.Scheduling;
using ActorQuorum.Stores;
using Akka;
using Akka.Actor;
using Akka.Configuration;
using Akka.Discovery;
using Akka.Event;

namespace ActorQuorum.AkkaHosting;

/// <summary>
/// The Akka.Discovery method whose entries are leased keys in the ActorQuorum store. HOCON files name this type, and Akka creates one
/// instance for each section. Unless the section is read-only, the constructor starts registering this process.
/// </summary>
internal sealed class QuorumServiceDiscovery : ServiceDiscovery
{
    private const string SectionDescription = "the ActorQuorum section of akka.discovery";

    private readonly QuorumStore _store;

    public QuorumServiceDiscovery(ExtendedActorSystem system, Config section)
    {
        _store = QuorumSetup.GetStore(system);
        if (section.GetBoolean("read-only")) return;
        Register(system, section);
    }

    /// <summary>Returns the endpoints of a service, oldest first. The lookup's protocol is ignored.</summary>
    /// <exception cref="QuorumException">ActorQuorum did not respond in time. An outage is never reported as an empty service.</exception>
    public override async Task<Resolved> Lookup(Lookup lookup, TimeSpan resolveTimeout)
    {
        var page = await ReadAsync(lookup.ServiceName, resolveTimeout).ConfigureAwait(false);
        var targets = page.Entries.OrderBy(entry => entry.CreateRevision).Select(ServiceEndpoint.TryParse).OfType<ServiceEndpoint>()
            .Where(endpoint => string.IsNullOrEmpty(lookup.PortName) || endpoint.PortName is null || endpoint.PortName == lookup.PortName)
            .Select(found => new ResolvedTarget(found.Host, found.Port, IPAddress.TryParse(found.Host, out var ip) ? ip : null));

        // A process that restarted has two entries until the first one expires.
        return new(lookup.ServiceName, targets.Distinct());
    }

    /// <summary>Keeps this process's endpoint in the store as a leased key until the actor system shuts down.</summary>
    private void Register(ExtendedActorSystem system, Config section)
    {
        var prefix = ServiceEndpoint.GetPrefix(section.GetString("service-name") is { Length: > 0 } service ? service : system.Name);
        var endpoint = ServiceEndpoint.FromSettings(section, system.Provider.DefaultAddress, SectionDescription);
        var timeToLive = TimeToLiveSetting.Read(section, SectionDescription, new QuorumDiscoveryOptions().TimeToLive);
        var key = string.Create(CultureInfo.InvariantCulture, $"{prefix}{QuorumLeases.NewLeaseId():x}");
        var registration = new LeasedKey(_store, key, endpoint.ToBytes(), timeToLive, QuorumSetup.GetLockOptions(system).Time)
        {
            Failed = error =>
                system.Log.Warning("Cannot register this process under {0} in ActorQuorum, retrying: {1}", prefix, error.Message),
        };

        var stopping = new CancellationTokenSource();
        var run = Task.Run(() => registration.KeepAsync(stopping.Token));
        system.WhenTerminated.ContinueWith(_ => stopping.Cancel(), TaskScheduler.Default);
        CoordinatedShutdown.Get(system).AddTask(CoordinatedShutdown.PhaseBeforeServiceUnbind, "quorum-discovery", async () =>
        {
            await stopping.CancelAsync().ConfigureAwait(false);
            await run.ConfigureAwait(false);
            return Done.Instance;
        });
    }

    private async Task<StorePage> ReadAsync(string service, TimeSpan timeout)
    {
        using var deadline = new CancellationTokenSource(timeout, Scheduler.Time);
        try
        {
            var range = StoreRange.StartingWith(ServiceEndpoint.GetPrefix(service));
            return await _store.RangeAsync(range, deadline.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException error)
        {
            throw new QuorumException(
                QuorumError.TimedOut, $"ActorQuorum did not list the service {service} within {timeout.TotalSeconds} s; try again", error);
        }
    }
}
