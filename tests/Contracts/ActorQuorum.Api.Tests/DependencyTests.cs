using System.Reflection;
using System.Text.Json.Nodes;

namespace ActorQuorum.Api.Tests;

/// <summary>A program that only talks to a cluster gets neither the node nor Akka.</summary>
public sealed class DependencyTests
{
    public static TheoryData<string> Packages =>
        ["ActorQuorum.Client", "ActorQuorum.Hosting", "ActorQuorum.AspNetCore", "ActorQuorum.DistributedLock.Slim"];

    [Theory]
    [MemberData(nameof(Packages))]
    public void The_assembly_needs_neither_the_node_nor_Akka(string package) =>
        AssertIndependent(package.Replace(".Slim", ""), name => name.Split('.')[0] is "System" or "Microsoft" or "netstandard"
            ? []
            : Assembly.Load(name).GetReferencedAssemblies().Select(reference => reference.Name!));

    [Theory]
    [MemberData(nameof(Packages))]
    public void The_package_needs_neither_the_node_nor_Akka(string package)
    {
        var manifest = JsonNode.Parse(File.ReadAllText(Path.ChangeExtension(typeof(DependencyTests).Assembly.Location, "deps.json")))!;
        var packages = manifest["targets"]!.AsObject().Single().Value!.AsObject()
            .ToDictionary(target => target.Key.Split('/')[0], target => target.Value!["dependencies"]?.AsObject());

        AssertIndependent(package, name => packages.GetValueOrDefault(name)?.Select(dependency => dependency.Key) ?? []);
    }

    private static void AssertIndependent(string package, Func<string, IEnumerable<string>> getDependencies)
    {
        List<string> all = [package];
        for (var i = 0; i < all.Count; i++) all.AddRange([.. getDependencies(all[i]).Except(all)]);

        all.ShouldContain("Google.Protobuf", "indirect dependencies must be found");
        all.Where(name => name == "ActorQuorum" || name.StartsWith("Akka", StringComparison.Ordinal)).ShouldBeEmpty();
    }
}
