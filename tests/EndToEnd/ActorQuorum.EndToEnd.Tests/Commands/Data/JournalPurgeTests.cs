using ActorQuorum.Client;
using ActorQuorum.Commands;
using ActorQuorum.EndToEnd.Tests.Harness;
using ActorQuorum.JournalFormats;
using ActorQuorum.Journals.Writing;

namespace ActorQuorum.EndToEnd.Tests.Commands.Data;

/// <summary>A purge makes every member rewrite its files, so a user of one journal must not be able to repeat it at will.</summary>
public sealed class JournalPurgeTests : IAsyncLifetime
{
    private RealCluster Cluster { get; } = new(1);

    public Task InitializeAsync() => Cluster.StartAsync();

    public async Task DisposeAsync() => await Cluster.DisposeAsync();

    [Fact]
    [Trait("Length", "medium")]
    public async Task Only_root_can_begin_a_second_purge_at_once()
    {
        string[] setup =
        [
            "user add root:p", "user grant-role root root", "user add team:p", "role add team", "user grant-role team team",
            "role grant-permission team readwrite akka-persistence/team/ --prefix", "auth enable",
        ];
        foreach (var line in setup) await CliProcess.SucceedAsync([.. line.Split(), "--endpoints", Cluster.Endpoints]);
        using var team = Connect("team");
        using var root = Connect("root");
        var first = await MarkAsync(team);
        await SendAsync(team, first);

        var second = await MarkAsync(team);
        var refusal = await Should.ThrowAsync<QuorumException>(() => SendAsync(team, second));

        refusal.Error.ShouldBe(QuorumError.Overloaded);
        await SendAsync(team, first);
        await SendAsync(root, second);
    }

    private static async Task<long> MarkAsync(QuorumClient client) => RevisionResponse.Read(await SendAsync(client, 0));

    private static Task<ReadOnlyMemory<byte>> SendAsync(QuorumClient client, long revision) =>
        client.Store.ExecuteAsync(CommandKind.PurgeJournal, new JournalPurge(new("team"), revision).Encode(), default);

    private QuorumClient Connect(string user) =>
        new(new QuorumClientOptions { Endpoints = [Cluster.Endpoints], User = user, Password = "p" });
}
