using Akka.Persistence;

namespace ActorQuorum.AkkaHosting.Tests.Persistence;

/// <summary>Gives each test its own actor system and key prefix on the shared node.</summary>
[Collection(nameof(SharedNode))]
public abstract class PluginTestBase(SharedNode shared) : IAsyncLifetime
{
    protected SharedNode Shared { get; } = shared;

    private protected PluginSystem Plugins { get; } = new(shared.Store, settings: NoteSerializer.Settings);

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await Plugins.DisposeAsync();

    protected static AtomicWrite Atomic(string id, long first, params IEnumerable<object> events) => PluginSystem.Atomic(id, first, events);
}
