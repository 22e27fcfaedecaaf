namespace ActorQuorum.Api.Tests;

/// <summary>Tests the rule of <see cref="ReleasedApi"/> that the changelog must name each removed item.</summary>
public sealed class ChangelogRuleTests
{
    [Theory]
    [InlineData("dotnet ActorQuorum ActorQuorum.QuorumNode", "QuorumNode")]
    [InlineData("dotnet ActorQuorum ActorQuorum.QuorumNode.Status.get -> ActorQuorum.NodeStatus!", "QuorumNode.Status")]
    [InlineData("dotnet ActorQuorum static ActorQuorum.Cache<TKey, T>.Get<TOther>(string! key) -> T", "Cache.Get")]
    [InlineData("dotnet ActorQuorum ActorQuorum.Role.Leader = 2 -> ActorQuorum.Role", "Role.Leader")]
    [InlineData("command aq compaction = compact", "aq compaction")]
    [InlineData("option aq get --limit VALUE", "aq get --limit")]
    [InlineData("setting runtime = \"pool\"", "runtime")]
    [InlineData("route GET /health", "/health")]
    public void A_removed_item_must_be_named_in_the_newest_section(string item, string name)
    {
        ReleasedApi.FindUnannounced([item], CreateChangelog(newest: $"`{name}X`", older: $"`{name}`")).ShouldBe([name]);
        ReleasedApi.FindUnannounced([item], CreateChangelog(newest: $"`{name.Replace(" ", "\n  ")}`")).ShouldBeEmpty();
    }

    [Fact]
    public void A_type_covers_its_members_only_if_the_type_is_removed_too()
    {
        const string Member = "dotnet ActorQuorum ActorQuorum.Cache.Clear() -> void";
        var changelog = CreateChangelog(newest: "`Cache`");

        ReleasedApi.FindUnannounced([Member], changelog).ShouldBe(["Cache.Clear"]);
        ReleasedApi.FindUnannounced([Member, "dotnet ActorQuorum ActorQuorum.Cache"], changelog).ShouldBeEmpty();
    }

    private static string CreateChangelog(string newest, string older = "") =>
        $"# Changelog\n\n## 2.0.0\n\n### Removed\n\n- {newest}\n\n## 1.0.0\n\n- {older}\n";
}
