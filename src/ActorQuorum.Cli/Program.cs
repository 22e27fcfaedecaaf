using ActorQuorum.Cli;
using ActorQuorum.Cli.Locks;

return args is [Supervisor.Argument, var pipe, .. var command]
    ? await Supervisor.RunAsync(pipe, command)
    : await CommandLine.RunAsync(args);
