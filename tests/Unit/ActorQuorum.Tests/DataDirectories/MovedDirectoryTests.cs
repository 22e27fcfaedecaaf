using ActorQuorum.Configuration;
using ActorQuorum.Tests.Node;

namespace ActorQuorum.Tests.DataDirectories;

/// <summary>A member starts on a copy of its files while the other members are down.</summary>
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
        var restore = BackUp(cluster.Options("n2").DataDirectory);
        if (hasRunSince)
        {
            await cluster.StartAsync("n2");
            await (await cluster.LeaderAsync()).Store.PutAsync("key", "second").InTime();
            await cluster.StopAsync("n2");
        }

        await Eventually.ShouldBeAsync(() => cluster["n1"].Status.Role == Role.PreCandidate, "n1 asks for votes");
        restore();
        var copy = await cluster.StartAsync("n2");

        await Eventually.ShouldBeAsync(() => HasProblem(copy, "no-leader"), "the election has failed repeatedly");
        HasProblem(copy, "copied-directory").ShouldBeTrue();
        await cluster.StartAsync("n3");

        var revision = await (await cluster.LeaderAsync()).Store.PutAsync("key", "last").InTime();
        revision.ShouldBe(hasRunSince ? 4 : 3, "nothing is lost or skipped");
    }

    [SkippableFact]
    public async Task A_copy_from_the_time_as_the_only_voter_stops_for_good_when_a_later_member_returns()
    {
        await using var cluster = new DiskCluster(2);
        await (await cluster.StartAsync("n1", change: Alone)).Store.PutAsync("key", "old").InTime();
        await cluster.StopAsync("n1");
        var restore = BackUp(cluster.Options("n1").DataDirectory);
        var first = await cluster.StartAsync("n1", change: Alone);
        var members = await first.AttachAsync([cluster.Members[1]]).InTime();
        var join = ClusterJoin.Find(cluster.Options("n2"), first.Status.ClusterId, members);
        await cluster.StartAsync("n2", change: options => options with { Join = join });
        await Eventually.ShouldBeAsync(
            () => cluster.Nodes.All(node => node.Members.Count(member => !member.IsLearner) == 2), "both vote");
        await first.Store.PutAsync("key", "acknowledged").InTime();
        await cluster.StopAsync("n2");
        await cluster.StopAsync("n1");

        // Nobody can tell the copy better, so it serves. After a restart, it is no longer a copy.
        restore();
        await (await cluster.StartAsync("n1", change: Alone)).Store.PutAsync("key", "stray").InTime();
        await Eventually.ShouldBeAsync(() => !File.Exists(Path.Combine(cluster.Options("n1").DataDirectory, "copied")), "it is trusted");
        await cluster.StopAsync("n1");
        var copy = await cluster.StartAsync("n1", change: Alone);
        await copy.Store.PutAsync("key", "stray").InTime();
        await cluster.StartAsync("n2", change: options => options with { Join = join });

        const string Cause = "from the time when it was the only voter";
        (await Record.ExceptionAsync(() => copy.Completion.InTime())).ShouldNotBeNull().Message.ShouldContain(Cause);
        await cluster.StopAsync("n1");
        (await Should.ThrowAsync<IOException>(() => cluster.StartAsync("n1", change: Alone))).Message.ShouldContain(Cause);

        static NodeOptions Alone(NodeOptions options) => options with { Members = [options.Members[0]] };
    }

    /// <summary>Reads the files of a stopped node, and returns the action that replaces its files by them.</summary>
    private static Action BackUp(string directory)
    {
        Skip.If(new FileInfo(Path.Combine(directory, "origin")).Length == 0, "The file system has no creation times.");
        var backup = Directory.GetFiles(directory, "*", SearchOption.AllDirectories).ToDictionary(path => path, File.ReadAllBytes);
        return () =>
        {
            Array.ForEach(Directory.GetFiles(directory, "*", SearchOption.AllDirectories), File.Delete);
            foreach (var (path, content) in backup) File.WriteAllBytes(path, content);
        };
    }

    private static bool HasProblem(QuorumNode node, string name) => node.Status.Problems.Any(problem => problem.Kind == name);
}
