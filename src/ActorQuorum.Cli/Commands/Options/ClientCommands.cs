using System.CommandLine;
using ActorQuorum.Cli.Invocation;
using ActorQuorum.Cli.Keys;
using ActorQuorum.Cli.Output;

namespace ActorQuorum.Cli.Commands.Options;

/// <summary>Turns a command into one that talks to a cluster.</summary>
internal static class ClientCommands
{
    /// <summary>Adds the <see cref="ClientOptions"/> to a command, and an action that returns the exit code.</summary>
    public static Command WithClient(
        this Command command, Func<ParseResult, ClientContext, Task<int>> action, OutputFormat defaultFormat = OutputFormat.Simple)
    {
        var options = new ClientOptions(defaultFormat);
        command.Add(options);
        command.SetAction(async (parsed, stop) =>
        {
            using var context = new ClientContext(options, parsed, stop);
            return await action(parsed, context);
        });
        return command;
    }

    /// <summary>Adds the <see cref="ClientOptions"/> to a command, and an action that succeeds unless it throws.</summary>
    public static Command WithClient(
        this Command command, Func<ParseResult, ClientContext, Task> action, OutputFormat defaultFormat = OutputFormat.Simple) =>
        command.WithClient(
            async (parsed, client) =>
            {
                await action(parsed, client);
                return ExitCode.Ok;
            },
            defaultFormat);

    /// <summary>Adds <c>--namespace</c> and the <see cref="ClientOptions"/> to a command, and an action on that namespace.</summary>
    public static Command WithNamespace(this Command command, Func<ParseResult, ClientContext, Keyspace, Task> action)
    {
        var option = new NamespaceOption();
        command.Add(option);
        return command.WithClient((parsed, client) => action(parsed, client, option.GetValue(parsed)));
    }

    /// <summary>Adds a command's only argument and the <see cref="ClientOptions"/>, and an action on the argument's value.</summary>
    public static Command WithArgument(this Command command, Argument<string> argument, Func<string, ClientContext, Task> action)
    {
        command.Add(argument);
        return command.WithClient((parsed, client) => action(parsed.GetRequiredValue(argument), client));
    }
}
