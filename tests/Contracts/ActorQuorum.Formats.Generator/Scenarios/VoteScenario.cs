using System.Text.RegularExpressions;
using ActorQuorum.Formats.Generator.Answers;
using ActorQuorum.Formats.Generator.Builds;

namespace ActorQuorum.Formats.Generator.Scenarios;

/// <summary>Records the example <c>vote</c>: the data directory of a voting node that has been master twice.</summary>
internal static partial class VoteScenario
{
    [GeneratedRegex(@"Master epoch (\d+@[0-9a-f]+)")]
    private static partial Regex MasterLine { get; }

    public static async Task RunAsync(Build build, ExampleSet examples)
    {
        using var workspace = new Workspace(build);
        await BecomeMasterAsync(build, workspace.Root);
        var epoch = await BecomeMasterAsync(build, workspace.Root);
        examples.Add("vote", $"{Transcript.QuestionPrefix}epoch\n{epoch}\n", workspace.Root, "data/v1");
    }

    /// <summary>Returns the epoch that the node announced.</summary>
    private static async Task<string> BecomeMasterAsync(Build build, string directory)
    {
        using var node = build.Start(directory,
        [
            "vote", "127.0.0.1", $"{Ports.Vote}", "127.255.255.255", $"{Ports.Discovery}",
            "--name", "v1", "--cluster", "example", "--data-dir", "data/v1", "--discovery-window", "500ms",
        ]);
        await Wait.UntilAsync(
            () =>
            {
                node.ThrowIfExited();
                return Task.FromResult(MasterLine.IsMatch(node.Output + node.Errors));
            },
            "the node is master");
        await node.QuitAsync();
        return MasterLine.Match(node.Output + node.Errors).Groups[1].Value;
    }
}
