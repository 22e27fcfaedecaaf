namespace ActorQuorum.Mutants.Tests;

/// <summary>Verifies that mutants fail because of their bugs, and not because of how they are compiled.</summary>
public class ControlTests
{
    private const int Seeds = 3;

    [Fact]
    public void The_shared_build_passes_while_no_bug_is_turned_on()
    {
        new MutatedCluster(new("none") { Leases = true, Snapshots = true, Compacts = true }).FindBug(Seeds).ShouldBeNull();
        AppDomain.CurrentDomain.GetAssemblies().Count(assembly => assembly.GetName().Name == "Akka")
            .ShouldBe(1, "mutants share third-party assemblies");
    }

    [Fact]
    public void The_shared_build_passes_under_pressure_while_no_bug_is_turned_on() =>
        new MutatedCluster(new("none") { UnderPressure = true, FirstSeed = 3 }).FindBug(Seeds).ShouldBeNull();

    [Fact]
    public void A_build_of_its_own_passes_without_a_bug()
    {
        var edit = new Edit("src/ActorQuorum.Core/Raft/RaftCore.cs", "namespace ActorQuorum.", "namespace ActorQuorum.");
        new MutatedCluster(new("none", edit) { Nodes = 3, Seconds = 5 }).FindBug(seeds: 1).ShouldBeNull();
    }

    [Fact]
    public void Each_known_bug_still_fits_the_source() =>
        Assert.All(MutantBuild.FindKnownBugs().Where(bug => !bug.Edits.IsEmpty), bug => MutantBuild.Apply(bug).ToList().ShouldNotBeEmpty());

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
