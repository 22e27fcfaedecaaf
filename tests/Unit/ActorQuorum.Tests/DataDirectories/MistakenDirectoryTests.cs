using ActorQuorum.Configuration;
using ActorQuorum.Configuration.Reading;
using ActorQuorum.DataDirectories;
using ActorQuorum.DataDirectories.Live;
using ActorQuorum.Platform.Files;
using ActorQuorum.Platform.LocalFiles;
using Microsoft.Extensions.Logging.Abstractions;

namespace ActorQuorum.Tests.DataDirectories;

/// <summary>A mistake in the path, or in the order of the steps, neither hides data nor strands a member.</summary>
public sealed class MistakenDirectoryTests : IDisposable
{
    private readonly string _root = Directory.CreateTempSubdirectory("aq-").FullName;
    private readonly LocalFileSystem _files = new();

    public void Dispose() => Directory.Delete(_root, recursive: true);

    [Theory]
    [InlineData("data", "data/n1")]
    [InlineData("data", "data/data/n1")]
    [InlineData("data/n1", "data")]
    public async Task A_node_does_not_start_empty_inside_or_above_its_data(string existing, string mistaken)
    {
        Create(Options(existing));

        var error = await Should.ThrowAsync<DataDirectoryException>(
            () => QuorumNode.StartAsync(Options(mistaken), NullLoggerFactory.Instance));

        error.Message.ShouldContain($" to {InRoot(existing)}. ");
        File.Exists(Path.Combine(InRoot(mistaken), IdentityFile.Name)).ShouldBeFalse();
    }

    [Theory]
    [InlineData("data/old")]
    [InlineData("data/new/old")]
    public void A_node_warns_if_it_starts_empty_next_to_its_data(string existing)
    {
        Create(Options(existing));

        NearbyDirectories.Check(_files, Options("data/new")).ShouldNotBeNull().ShouldContain(InRoot(existing));
        NearbyDirectories.Check(_files, Options(existing)).ShouldBeNull();
    }

    [Fact]
    public void Only_members_of_the_same_cluster_can_have_their_directories_inside_another()
    {
        Create(Options("data"));

        NearbyDirectories.Check(_files, Options("data/n2") with { Name = "n2" }).ShouldBeNull();
        Should.Throw<DataDirectoryException>(
            () => NearbyDirectories.Check(_files, Options("data/n2") with { Name = "n2", ClusterName = "other" }));
    }

    [Fact]
    public void The_name_is_not_appended_to_a_directory_that_has_the_data_of_this_member()
    {
        string Resolve(string name) => Path.GetFullPath(DataDirectoryResolver.Resolve(InRoot("data"), InRoot("data"), name, null));
        Create(Options("data"));
        (Resolve("n1"), Resolve("n2")).ShouldBe((InRoot("data"), InRoot("data/n2")));

        // An earlier release has used the inner directory.
        Create(Options("data/n1"));
        Resolve("n1").ShouldBe(InRoot("data/n1"));
        NearbyDirectories.Check(_files, Options("data/n1")).ShouldNotBeNull().ShouldContain("is inside");
    }

    [Fact]
    public async Task A_founder_can_join_another_cluster_only_until_it_has_data()
    {
        var join = new ClusterJoin(7, new(8), [new(new(8), "n1", "127.0.0.1:1", "127.0.0.1:2")]);
        Create(Options("waiting"));
        NodeIdentityResolver.Find(_files, Options("waiting") with { Join = join });
        IdentityFile.Read(_files, InRoot("waiting")).ClusterId.ShouldBe(7UL);
        UnusedDirectory.IsUnused(_files, Options("waiting")).ShouldBeFalse();

        var founder = NodeOptions.Local(InRoot("founded"));
        await using (var node = await QuorumNode.StartAsync(founder, NullLoggerFactory.Instance))
            await node.Store.PutAsync("k", "v").InTime();
        Should.Throw<DataDirectoryException>(() => NodeIdentityResolver.Find(_files, founder with { Join = join }))
            .Message.ShouldContain("belongs to an initial member, but the node was asked to join cluster 7 as member");
        _files.List(founder.DataDirectory).ShouldNotContain(JoinFile.Name);
    }

    private string InRoot(string path) => Path.GetFullPath(Path.Combine(_root, path));

    private NodeOptions Options(string directory) => new()
    {
        Name = "n1", ClusterName = "c", DataDirectory = InRoot(directory), Members = [new("n1", "127.0.0.1:1"), new("n2", "127.0.0.1:2")],
    };

    private void Create(NodeOptions options)
    {
        var identity = ClusterIdentity.Create(options);
        DataDirectory.Open(_files, options.DataDirectory, identity.ClusterId, identity.Self.Id, options.Name, () => 1).Dispose();
    }
}
