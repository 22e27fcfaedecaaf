using System.Globalization;
using ActorQuorum.Cli;
using ActorQuorum.Cli.Invocation;
using ActorQuorum.Cli.Locks;
using ActorQuorum.Cli.Nodes;

// The entry point of the aq tool. It runs as the supervisor of a child command, as a Windows service, or as an ordinary command.
RedirectedText.UseUtf8();

// Scripts parse the output, so numbers and dates have the same format in every locale.
CultureInfo.DefaultThreadCurrentCulture = CultureInfo.InvariantCulture;
return args switch
{
    [Supervisor.Argument, var pipe, .. var command] => await Supervisor.RunAsync(pipe, command),
    ["run" or "vote" or "etcd", ..] when WindowsService.IsRunning => await WindowsService.RunAsync(() => CommandLine.RunAsync(args)),
    _ => await CommandLine.RunAsync(args),
};
