using ActorQuorum.Durability.Snapshots;
using ActorQuorum.Durability.Values;
using ActorQuorum.Formats.Tests.Harness;
using ActorQuorum.Platform.LocalFiles;
using ActorQuorum.StateMachine.Lsm.SortedRuns;
using ActorQuorum.StateMachine.Snapshots;

namespace ActorQuorum.Formats.Tests;

/// <summary>The current code opens the index files of earlier builds, and continues their background maintenance.</summary>
public sealed class IndexFileTests
{
    [Theory]
    [InlineData("0.8.0/index", 7)]
    [InlineData("0.9.1-index/index", 8)]
    public async Task Index_files_of_the_first_format_are_converted(string name, int level)
    {
        using var example = new Example(name);
        await using var nodes = new ExampleNodes(example);
        var stored = ReadList(example);
        stored.Header.Level.ShouldBe(level);
        ReadFormats(example).ShouldBe([SSTableMetadata.FirstFormat]);

        await RunUntilReplacedAsync(example, nodes, stored.Runs.Files);

        ReadList(example).Header.HasFlatManifest.ShouldBeFalse();
        ReadFormats(example).ShouldBe([SSTableMetadata.CurrentFormat]);
        await nodes.StartAsync("n1");
        await nodes.ShouldAnswerAsync(example.Answers);
    }

    [Fact]
    public async Task An_unfinished_merge_continues_after_the_files_that_it_has_written()
    {
        using var example = new Example("0.10.0/layers");
        await using var nodes = new ExampleNodes(example);
        var stored = ReadList(example).Runs;
        var output = stored.All[0].ShouldBeOfType<SortedRun>();
        var inputs = new LayerStack(stored.All.Slice(1, output.PendingInputs));
        inputs.HasRangeTombstones.ShouldBeTrue();
        inputs.All.OfType<SortedRun>().SelectMany(run => run.Slices).ShouldContain(slice => !slice.IsWhole);

        await RunUntilReplacedAsync(example, nodes, inputs.Files);

        var merged = ReadList(example).Runs.All.ShouldHaveSingleItem().ShouldBeOfType<SortedRun>();
        GetPaths(merged.Files).Take(output.Files.Length).ShouldBe(GetPaths(output.Files));
        await nodes.StartAsync("n1");
        await nodes.ShouldAnswerAsync(example.Answers);
    }

    private static async Task RunUntilReplacedAsync(Example example, ExampleNodes nodes, IEnumerable<SSTable> files)
    {
        var paths = GetPaths(files);
        paths.ShouldBeSubsetOf(example.Files);
        await nodes.StartAsync("n1");
        await Eventually.ShouldBeAsync(() => !paths.Any(File.Exists), "the node has replaced the stored index files");
        await nodes.StopAsync();
    }

    private static string[] GetPaths(IEnumerable<SSTable> files) =>
        [.. files.Select(file => file.Store.Files.GetPath(file.File.Number, isIndex: true))];

    private static IEnumerable<int> ReadFormats(Example example) =>
        GetPaths(ReadList(example).Runs.Files).Select(IndexFile.ReadFormat).Distinct();

    /// <summary>Reads the list in the newest snapshot. Its files are closed afterwards.</summary>
    private static SSTableManifest ReadList(Example example)
    {
        var path = example.Files.Last(file => Path.GetExtension(file) == ".snap");
        var directory = Path.GetDirectoryName(example.Files.First(file => Path.GetExtension(file) == ValueFiles.IndexSuffix))!;
        using var values = new ValueStore(new LocalFileSystem(), directory, new());
        using var snapshot = new SnapshotReader(LocalFile.OpenRead(path), path, withHash: true);
        var state = new ReferenceReader(snapshot, values);
        return SSTableManifest.Read(state, StateHeader.Read(state));
    }
}
