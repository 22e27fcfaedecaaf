using System.Reflection;
using System.Text.Json.Nodes;

namespace ActorQuorum.Api.Tests;

/// <summary>A program that only talks to a cluster gets neither the node nor Akka.</summary>
public sealed class DependencyTests
{
    private const string Client = "ActorQuorum.Client";

    [Fact]
    public void The_assembly_needs_neither_the_node_nor_Akka() =>
        AssertIndependent(name => name.StartsWith("System", StringComparison.Ordinal)
            ? []
            : Assembly.Load(name).GetReferencedAssemblies().Select(reference => reference.Name!));

    [Fact]
    public void The_package_needs_neither_the_node_nor_Akka()
    {
        var manifest = JsonNode.Parse(File.ReadAllText(Path.ChangeExtension(typeof(DependencyTests).Assembly.Location, "deps.json")))!;
        var packages = manifest["targets"]!.AsObject().Single().Value!.AsObject()
            .ToDictionary(package => package.Key.Split('/')[0], package => package.Value!["dependencies"]?.AsObject());

        AssertIndependent(name => packages.GetValueOrDefault(name)?.Select(dependency => dependency.Key) ?? []);
    }

    private static void AssertIndependent(Func<string, IEnumerable<string>> getDependencies)
    {
        List<string> all = [Client];
        for (var i = 0; i < all.Count; i++) all.AddRange([.. getDependencies(all[i]).Except(all)]);

        all.ShouldContain("Google.Protobuf", "indirect dependencies must be found");
        all.Where(name => name == "ActorQuorum" || name.StartsWith("Akka", StringComparison.Ordinal)).ShouldBeEmpty();
    }
}
