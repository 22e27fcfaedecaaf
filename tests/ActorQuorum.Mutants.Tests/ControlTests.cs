namespace ActorQuorum.Mutants.Tests;

/// <summary>Verifies that mutants fail because of their bugs, and not because of how they are compiled.</summary>
public class ControlTests
{
    private const int Seeds = 3;

    [Theory]
    [InlineData("src/ActorQuorum.Core/Raft/RaftCore.cs")]
    [InlineData("src/ActorQuorum.Abstractions/Locks/QuorumLocks.cs")]
    [InlineData("src/ActorQuorum/Durability/Log/LogRecovery.cs")]
    public void The_unmodified_sources_pass(string file)
    {
        var cluster = new MutatedCluster(new("none", new Edit(file, "namespace ActorQuorum.", "namespace ActorQuorum.")));
        var finding = cluster.FindBug(Seeds);
        finding.ShouldBeNull();
        AppDomain.CurrentDomain.GetAssemblies().Count(assembly => assembly.GetName().Name == "Akka")
            .ShouldBe(1, "mutants share third-party assemblies");
    }

    [Fact]
    public void An_edit_ignores_whitespace_between_tokens() =>
        new Edit("Example.cs", "Add(a, b)", "a").ApplyTo("return Add(\n    a,b);").ShouldBe("return a;");

    [Fact]
    public void An_outdated_edit_is_rejected()
    {
        var mutant = new Mutant("outdated", new Edit("src/ActorQuorum.Core/Raft/RaftCore.cs", "no such text", ""));
        Should.Throw<ShouldAssertException>(() => new MutatedCluster(mutant)).Message.ShouldContain("update the edit");
    }

    [Fact]
    public void An_ambiguous_edit_is_rejected()
    {
        var mutant = new Mutant("ambiguous", new Edit("src/ActorQuorum.Core/Raft/RaftCore.cs", "private readonly", "private"));
        Should.Throw<ShouldAssertException>(() => new MutatedCluster(mutant)).Message.ShouldContain("instead of once");
    }
}
