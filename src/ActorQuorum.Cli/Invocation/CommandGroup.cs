using System.CommandLine;

namespace ActorQuorum.Cli.Invocation;

/// <summary>A heading in <c>aq --help</c>, with the name and the factory of each command that is listed under it.</summary>
internal sealed record CommandGroup(string Title, (string Name, Func<Command> Build)[] Commands);
