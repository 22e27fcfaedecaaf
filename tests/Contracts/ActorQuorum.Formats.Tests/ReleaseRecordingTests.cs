using ActorQuorum.Formats.Generator.Application;
using ActorQuorum.Formats.Tests.Harness;

namespace ActorQuorum.Formats.Tests;

/// <summary>
/// Today's code opens the cluster and the backup of every release, and finds everything that the release itself found in them. Each test
/// has its own class, so that the tests wait for their elections in parallel.
/// </summary>
public static class ReleaseRecordingTests
{
    public static TheoryData<string> Releases => [.. Example.Releases];

    /// <summary>Checks the journal and the projections, and that they and the processor continue from their stored state.</summary>
    private static async Task ShouldRunApplicationAsync(Example example, QuorumNode node)
    {
        foreach (var expected in example.JournalResults)
        {
            var lines = await JournalSteps.RunAsync(node.Store, expected.Question, example.Root);
            $"{expected with { Lines = lines }}".ShouldBe($"{expected}");
        }

        // The recorded commands have added 35 before the snapshot, and 35 after it.
        $"{await node.EnqueueAsync(Counter.Processor, "1")}".ShouldBe("71");
    }

    public sealed class AllMembers
    {
        [Theory]
        [MemberData(nameof(Releases), MemberType = typeof(ReleaseRecordingTests))]
        public async Task A_stopped_cluster_opens_whole(string name)
        {
            using var example = new Example(name);
            await using var nodes = new ExampleNodes(example) { Configure = Counter.AddTo };
            example.HideThatItIsACopy();

            await nodes.StartAsync("n1", "n2", "n3");

            await nodes.ShouldAnswerAsync(example.Answers);
            await ShouldRunApplicationAsync(example, nodes.GetNode("n1"));
        }
    }

    public sealed class LostMember
    {
        /// <summary>The feature level of the oldest release that can run beside today's code.</summary>
        private const int LowestServedLevel = 12;

        [Theory]
        [MemberData(nameof(Releases), MemberType = typeof(ReleaseRecordingTests))]
        public async Task Two_of_three_members_open_whole_and_raise_the_feature_level(string name)
        {
            using var example = new Example(name);
            await using var nodes = new ExampleNodes(example) { Configure = Counter.AddTo };
            example.HideThatItIsACopy();
            string[] survivors = ["n2", "n3"];

            await nodes.StartAsync(survivors);

            await nodes.ShouldAnswerAsync(example.Answers);
            var level = survivors.Min(survivor => nodes.GetNode(survivor).Status.FeatureLevel);
            await ShouldRunApplicationAsync(example, nodes.GetNode("n2"));
            level.ShouldBeGreaterThanOrEqualTo(LowestServedLevel);
        }
    }

    public sealed class Backup
    {
        [Theory]
        [MemberData(nameof(Releases), MemberType = typeof(ReleaseRecordingTests))]
        public async Task A_backup_is_restored_whole(string name)
        {
            using var example = new Example(name);
            await using var nodes = new ExampleNodes(example) { Configure = Counter.AddTo };
            Directory.Delete(Path.Combine(example.Root, "data"), recursive: true);

            await Aq.ShouldSucceedAsync("snapshot", "restore", example.Backup, "-c", example.GetConfig("n1"));

            await nodes.StartAsync("n1");
            await nodes.ShouldContinueAsync("n1");
            await ShouldRunApplicationAsync(example, nodes.GetNode("n1"));
        }

        [Fact]
        public void The_last_release_is_recorded() => Example.Releases.ShouldContain(
            name => Path.GetFileName(name) == Release.Last.Commit, $"Record the release: see {Example.Folder}/README.md.");
    }
}
