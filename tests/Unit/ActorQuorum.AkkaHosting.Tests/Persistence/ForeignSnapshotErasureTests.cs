using Akka.Actor;
using Akka.Hosting;
using Akka.Persistence;
using Akka.Persistence.Snapshot;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace ActorQuorum.AkkaHosting.Tests.Persistence;

/// <summary>Erasures in an application whose default snapshot store is another plugin, which does not work.</summary>
public sealed class ForeignSnapshotErasureTests(SharedNode shared) : PluginTestBase(shared)
{
    [Fact]
    public async Task A_local_store_that_cannot_create_its_directory_does_not_prevent_an_erasure()
    {
        await Plugins.WriteAsync("a", 1, "event");
        var belowFile = $"{typeof(BrokenStore).Assembly.Location.Replace('\\', '/')}/snapshots";

        (await EraseAsync("local", $"dir = \"{belowFile}\"")).Events.ShouldBe(1);
    }

    [Fact]
    public async Task A_store_that_is_down_leaves_the_id_usable()
    {
        await Plugins.WriteAsync("a", 1, "event");

        var error = await Should.ThrowAsync<QuorumException>(
            () => EraseAsync("inmem", $"class = \"{typeof(BrokenStore).AssemblyQualifiedName}\""));

        await Plugins.WriteAsync("a", 2, "event");
        error.Message.ShouldContain("erased nothing");
    }

    private async Task<ErasedId> EraseAsync(string plugin, string setting)
    {
        const string Section = "akka.persistence.snapshot-store";
        var builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Services.AddLogging().AddAkka("bank", akka => akka
            .WithQuorum(Shared.Store)
            .WithQuorumPersistence(options => options.KeyPrefix = Plugins.KeyPrefix)
            .AddHocon($"akka.loglevel = OFF\n{Section}.plugin = {Section}.{plugin}\n{Section}.{plugin}.{setting}", HoconAddMode.Prepend));
        using var host = builder.Build();
        await host.StartAsync().InTime();
        try
        {
            return await new JournalAdmin(host.Services.GetRequiredService<ActorSystem>()).EraseAsync("a").InTime();
        }
        finally
        {
            await host.StopAsync().InTime();
        }
    }

    private sealed class BrokenStore : MemorySnapshotStore
    {
        protected override Task DeleteAsync(
            string persistenceId, SnapshotSelectionCriteria criteria, CancellationToken cancellationToken) =>
            Task.FromException(new IOException("the database is down"));
    }
}
