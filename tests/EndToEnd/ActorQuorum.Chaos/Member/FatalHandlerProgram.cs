using ActorQuorum.Configuration;

namespace ActorQuorum.Chaos.Member;

/// <summary>A member whose processor ends the process at its first call.</summary>
internal static class FatalHandlerProgram
{
    public const string Started = "The member has a leader.";
    public const string LastOutput = "The handler ends the process.";

    public static async Task RunAsync(string processor, string configFile, string name)
    {
        var options = NodeOptionsReader.Load(configFile, name);
        await using var node = await QuorumNode.StartAsync(options, quorum => quorum.AddProcessor(processor, (_, _) =>
        {
            Console.Error.WriteLine(LastOutput);
            Environment.Exit(1);
            return default;
        }));
        await node.RoleChanges().FirstAsync(_ => !node.Status.Leader.IsNone);
        Console.WriteLine(Started);
        await node.Completion;
    }
}
