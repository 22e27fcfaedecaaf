using Akka.Actor;
using Akka.Configuration;
using Akka.Coordination;

namespace ActorQuorum.AkkaHosting.Tests.Harness;

/// <summary>An actor system that uses leases. All instances share one owner address, like a process restarted on the same port.</summary>
internal sealed class LeaseUser : IAsyncDisposable
{
    private const string Owner = "shop@127.0.0.1:8110";

    public LeaseUser(QuorumNode node, TimeSpan? timeToLive = null, TimeSpan? timeout = null) => System = ActorSystem.Create(
        "shop",
        BootstrapSetup.Create().WithConfig(ConfigurationFactory.ParseString($$"""
            akka { loglevel = OFF, stdout-loglevel = OFF }
            akka.coordination.lease.actorquorum {
              lease-class = "ActorQuorum.AkkaHosting.QuorumLease, ActorQuorum.AkkaHosting"
              heartbeat-timeout = {{(timeToLive ?? TimeSpan.FromSeconds(10)).TotalSeconds}}s
              heartbeat-interval = 500ms
              lease-operation-timeout = {{(timeout ?? TimeSpan.FromSeconds(30)).TotalSeconds}}s
            }
            """)).And(new QuorumSetup(node)));

    public ActorSystem System { get; }

    /// <summary>Returns a lease as Akka.Cluster does. The same name returns the same object.</summary>
    public Lease this[string name] => LeaseProvider.Get(System).GetLease(name, "akka.coordination.lease.actorquorum", Owner);

    public async ValueTask DisposeAsync() => await System.Terminate().InTime();
}
