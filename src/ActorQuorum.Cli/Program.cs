using ActorQuorum.Cli;
using ActorQuorum.Cli.Invocation;
using ActorQuorum.Cli.Locks;
using ActorQuorum.Cli.Nodes;

RedirectedText.UseUtf8();
return args switch
{
    [Supervisor.Argument, var pipe, .. var command] => await Supervisor.RunAsync(pipe, command),
    ["run" or "vote" or "etcd", ..] when WindowsService.IsRunning => await WindowsService.RunAsync(() => CommandLine.RunAsync(args)),
    _ => await CommandLine.RunAsync(args),
};
