using ActorQuorum.Configuration;

namespace ActorQuorum.Tests.Configuration;

[Trait("Row", "RN-6")]
public sealed class ClusterJoinTests
{
    private const ulong Cluster = 0xC1;

    private static readonly MemberInfo[] s_founders =
    [
        new(ClusterIdentity.ComputeMemberId("shop", "n1", ""), "n1", "127.0.0.1:7101", "127.0.0.1:2391"),
        new(ClusterIdentity.ComputeMemberId("shop", "n2", ""), "n2", "127.0.0.1:7102", "127.0.0.1:2392"),
    ];

    [Fact]
    public void A_node_finds_itself_by_the_name_with_which_it_was_added()
    {
        var added = new MemberInfo(ClusterIdentity.ComputeMemberId("shop", "n4", ""), "n4", "127.0.0.1:7104", "") { IsLearner = true };

        var join = ClusterJoin.Find(Options(), Cluster, [.. s_founders, added]);

        (join.ClusterId, join.Self).ShouldBe((Cluster, added.Id));
        join.Members.ShouldBe([.. s_founders, added with { ClientAddress = "127.0.0.1:2394" }]);
        var identity = ClusterIdentity.Create(Options() with { Join = join });
        (identity.ClusterId, identity.IsJoining).ShouldBe((Cluster, true));
        identity.Self.ShouldBe(new MemberInfo(added.Id, "n4", "127.0.0.1:7104", "127.0.0.1:2394"));
        identity.Members.Select(member => member.Name).ShouldBe(["n1", "n2", "n4"]);
    }

    [Fact]
    public void A_node_that_was_added_without_a_name_finds_itself_by_its_address()
    {
        var added = new MemberInfo(ClusterIdentity.ComputeMemberId("shop", "", "127.0.0.1:7104"), "", "127.0.0.1:7104", "");
        var join = ClusterJoin.Find(Options(), Cluster, [.. s_founders, added]);
        join.Self.ShouldBe(added.Id);
        join.Members[^1].Name.ShouldBe("n4");
    }

    [Fact]
    public void A_node_that_was_not_added_gets_the_command_that_adds_it()
    {
        var refused = Should.Throw<InvalidOperationException>(() => ClusterJoin.Find(Options(), Cluster, s_founders));
        refused.Message.ShouldContain("is not a member of this cluster yet (members n1, n2)");
        refused.Message.ShouldContain("aq member add n4=127.0.0.1:7104,127.0.0.1:2394");
    }

    [Fact]
    public void A_cluster_with_another_name_is_refused()
    {
        var added = new MemberInfo(ClusterIdentity.ComputeMemberId("shop", "n4", ""), "n4", "127.0.0.1:7104", "");
        var refused = Should.Throw<InvalidOperationException>(
            () => ClusterJoin.Find(Options() with { ClusterName = "other" }, Cluster, [.. s_founders, added]));
        refused.Message.ShouldContain("cluster c1 with the members n1, n2, n4 does not have the configured name \"other\"");
    }

    [Fact]
    public void An_address_that_differs_from_the_added_one_is_an_error()
    {
        var added = new MemberInfo(ClusterIdentity.ComputeMemberId("shop", "n4", ""), "n4", "10.0.0.4:7104", "");
        var refused = Should.Throw<InvalidOperationException>(() => ClusterJoin.Find(Options(), Cluster, [.. s_founders, added]));
        refused.Message.ShouldContain("n4 was added with the peer address 10.0.0.4:7104, but its configuration has 127.0.0.1:7104");
    }

    [Fact]
    public void A_replacement_that_was_added_without_its_name_is_told_to_remove_the_former_member()
    {
        MemberInfo[] members = [.. s_founders, new(new(4), "n4", "10.0.0.4:7104", ""), new(new(5), "", "127.0.0.1:7104", "")];

        Should.Throw<InvalidOperationException>(() => ClusterJoin.Find(Options(), Cluster, members))
            .Message.ShouldEndWith("run: aq member remove n4");
    }

    [Fact]
    public void A_member_gets_the_same_id_from_every_client()
    {
        var founders = ClusterIdentity.Create(Options() with { Name = "n4" });
        ClusterIdentity.ComputeMemberId("shop", "n4", "whatever:1").ShouldBe(founders.Self.Id);
        ClusterIdentity.ComputeMemberId("shop", "", "a:1").ShouldNotBe(ClusterIdentity.ComputeMemberId("shop", "", "a:2"));
        ClusterIdentity.ComputeMemberId("shop", "", "a:1").ShouldNotBe(ClusterIdentity.ComputeMemberId("other", "", "a:1"));
        ClusterIdentity.ComputeMemberId("shop", "a:1", "").ShouldNotBe(ClusterIdentity.ComputeMemberId("shop", "", "a:1"));
    }

    internal static NodeOptions Options() => new()
    {
        Name = "n4", ClusterName = "shop", DataDirectory = "n4",
        Members = [new("n4", "127.0.0.1:7104", "127.0.0.1:2394")],
    };
}
