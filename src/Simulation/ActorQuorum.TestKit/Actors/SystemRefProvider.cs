using Akka.Actor;
using Akka.Actor.Internal;
using Akka.Event;
using Akka.Serialization;

namespace ActorQuorum.TestKit.Actors;

/// <summary>
/// Wraps Akka's local actor provider and routes paths of other systems through the simulated network. Akka instantiates this class
/// from the configuration.
/// </summary>
internal sealed class SystemRefProvider(string name, Settings settings, EventStream events) : IActorRefProvider
{
    private readonly LocalActorRefProvider _local = new(name, settings, events);

    public ActorNetwork? Network { get; set; }

    public IInternalActorRef RootGuardian => _local.RootGuardian;

    public LocalActorRef Guardian => _local.Guardian;

    public LocalActorRef SystemGuardian => _local.SystemGuardian;

    public IActorRef DeadLetters => _local.DeadLetters;

    public IActorRef IgnoreRef => _local.IgnoreRef;

    public ActorPath RootPath => _local.RootPath;

    public Settings Settings => _local.Settings;

    public Deployer Deployer => _local.Deployer;

    public IInternalActorRef TempContainer => _local.TempContainer;

    public Task TerminationTask => _local.TerminationTask;

    public Address DefaultAddress => _local.DefaultAddress;

    public Information SerializationInformation => _local.SerializationInformation;

    public void Init(ActorSystemImpl system) => _local.Init(system);

    public IActorRef RootGuardianAt(Address address) =>
        IsForeign(address) ? new NetworkActorRef(Network!, new RootActorPath(address)) : _local.RootGuardianAt(address);

    public ActorPath TempPath() => _local.TempPath();

    public void RegisterTempActor(IInternalActorRef actorRef, ActorPath path) => _local.RegisterTempActor(actorRef, path);

    public void UnregisterTempActor(ActorPath path) => _local.UnregisterTempActor(path);

    public FutureActorRef<T> CreateFutureRef<T>(TaskCompletionSource<T> tcs) => _local.CreateFutureRef(tcs);

    public IInternalActorRef ActorOf(
        ActorSystemImpl system, Props props, IInternalActorRef supervisor, ActorPath path,
        bool systemService, Deploy deploy, bool lookupDeploy, bool async) =>
        _local.ActorOf(system, props, supervisor, path, systemService, deploy, lookupDeploy, async);

    public IActorRef ResolveActorRef(string path) =>
        ActorPath.TryParse(path, out var parsed) ? ResolveActorRef(parsed) : _local.ResolveActorRef(path);

    public IActorRef ResolveActorRef(ActorPath actorPath)
    {
        if (IsForeign(actorPath.Address)) return new NetworkActorRef(Network!, actorPath);
        if (actorPath is RootActorPath) return RootGuardian;

        // A path with a UID identifies one specific actor. It must not resolve to a later actor with the same name.
        var found = _local.ResolveActorRef(actorPath);
        return actorPath.Uid == ActorCell.UndefinedUid || found.Path.Uid == actorPath.Uid ? found : DeadLetters;
    }

    public Address? GetExternalAddressFor(Address address) => IsForeign(address) ? DefaultAddress : _local.GetExternalAddressFor(address);

    private bool IsForeign(Address address) => Network is not null && address != _local.DefaultAddress;
}
