using System.CommandLine;
using ActorQuorum.Cli.Commands.Options;
using ActorQuorum.Cli.Invocation;
using ActorQuorum.Cli.Locks;
using ActorQuorum.Cli.Output;

namespace ActorQuorum.Cli.Commands.Data;

/// <summary>
/// <c>aq lock</c>: acquires a distributed lock, and either runs a command while holding it or holds it until Ctrl-C. The command receives
/// the fencing token (the create revision of the lock's key) in <c>ACTORQUORUM_LOCK_TOKEN</c>.
/// </summary>
internal static class LockCommand
{
    public static Command Build()
    {
        var name = new Argument<string>("NAME") { Description = "The name of the lock." };
        var commandArgument = new Argument<string[]>("COMMAND")
        {
            Description = "The command to run while the lock is held. Put it after --.", Arity = ArgumentArity.ZeroOrMore,
        };
        var wait = new DurationOption("--wait", "How long to wait for the lock", Timeout.InfiniteTimeSpan);
        var session = new SessionOptions();
        var namespaceOption = new NamespaceOption();
        var command = new DocumentedCommand(
            "lock",
            "Runs a command while holding a distributed lock. Without a command, aq prints the lock's key and holder, and holds the lock "
            + "until you press Ctrl-C.",
            "aq lock backup -- ./backup.sh --full",
            "aq lock backup --wait 1s -- ./backup.sh",
            "aq lock backup")
        {
            name, commandArgument, wait, session, namespaceOption,
        };
        return command.WithClient(async (parsed, client) =>
        {
            var keys = namespaceOption.GetValue(parsed);
            var lockName = parsed.GetRequiredValue(name);
            await using var lockSession = session.Create(parsed, client.Options, $"the lock {lockName}");
            var key = await lockSession.AcquireAsync(keys, lockName, wait.GetValue(parsed));
            if (key is null) return ExitCode.Failed;
            if (parsed.GetValue(commandArgument) is { Length: > 0 } run)
            {
                return await GuardedProcess.RunAsync(run, lockSession, new()
                {
                    ["ACTORQUORUM_LOCK"] = lockName,
                    ["ACTORQUORUM_LOCK_TOKEN"] = $"{key.Kvs[0].CreateRevision}",
                });
            }

            new KeyOutput(client.Format, keys).Print(key);
            await lockSession.HoldAsync();
            return ExitCode.Ok;
        });
    }
}
