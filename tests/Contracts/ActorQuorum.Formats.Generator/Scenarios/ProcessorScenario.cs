using ActorQuorum.Formats.Generator.Answers;
using ActorQuorum.Formats.Generator.Builds;

namespace ActorQuorum.Formats.Generator.Scenarios;

/// <summary>Stores commands of a processor. The program must be a build of <c>samples/ReplicatedCounter</c>.</summary>
internal static class ProcessorScenario
{
    public const string Name = "processor";

    public static async Task RunAsync(Build build, ExampleSet examples)
    {
        using var workspace = new Workspace(build);
        workspace.Configure(1, [1], "storage.segment-size = 64KiB, limits.append-size = 1KiB");
        using var counter = build.Start(workspace.Root, ["n1.conf", "n1"]);

        // The second line is refused, and the third is so long that its outcome has several parts.
        foreach (var line in (string[])["5", "1,000", "30".PadLeft(2000, '0'), "7", ""]) counter.Type(line);
        await counter.WaitForSuccessAsync();
        var sums = counter.Output.Split('\n').Where(line => line.StartsWith("the sum is ", StringComparison.Ordinal));
        examples.Add(Name, $"{Transcript.QuestionPrefix}sums\n{string.Join('\n', sums)}\n", workspace.Root, "n1.conf", "data");
    }
}
