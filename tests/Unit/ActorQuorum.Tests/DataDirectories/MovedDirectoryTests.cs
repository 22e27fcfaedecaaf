using ActorQuorum.Tests.Node;

namespace ActorQuorum.Tests.DataDirectories;

/// <summary>A member starts on a copy of its files while another voter is down.</summary>
[Trait("Length", "medium")]
public sealed class MovedDirectoryTests
{
    [SkippableTheory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_copy_waits_for_all_voters_and_loses_nothing(bool hasRunSince)
    {
        await using var cluster = await DiskCluster.StartAsync(3);
        await Eventually.ShouldBeAsync(() => cluster.Nodes.All(node => node.Status.CanVote), "all members can vote");
        await cluster.StopAsync("n3");
        await (await cluster.LeaderAsync()).Store.PutAsync("key", "first").InTime();
        await cluster.StopAsync("n2");
        var directory = cluster.Options("n2").DataDirectory;
        Skip.If(new FileInfo(Path.Combine(directory, "origin")).Length == 0, "The file system has no creation times.");
        var backup = Directory.GetFiles(directory, "*", SearchOption.AllDirectories).ToDictionary(path => path, File.ReadAllBytes);
        if (hasRunSince)
        {
            await cluster.StartAsync("n2");
            await (await cluster.LeaderAsync()).Store.PutAsync("key", "second").InTime();
            await cluster.StopAsync("n2");
        }

        await Eventually.ShouldBeAsync(() => cluster["n1"].Status.Role == Role.PreCandidate, "n1 asks for votes");
        Array.ForEach(Directory.GetFiles(directory, "*", SearchOption.AllDirectories), File.Delete);
        foreach (var (path, content) in backup) await File.WriteAllBytesAsync(path, content);
        var copy = await cluster.StartAsync("n2");

        await Eventually.ShouldBeAsync(() => HasProblem(copy, "no-leader"), "the election has failed repeatedly");
        HasProblem(copy, "copied-directory").ShouldBeTrue();
        await cluster.StartAsync("n3");

        var revision = await (await cluster.LeaderAsync()).Store.PutAsync("key", "last").InTime();
        revision.ShouldBe(hasRunSince ? 4 : 3, "nothing is lost or skipped");
    }

    private static bool HasProblem(QuorumNode node, string name) => node.Status.Problems.Any(problem => problem.Kind == name);
}
