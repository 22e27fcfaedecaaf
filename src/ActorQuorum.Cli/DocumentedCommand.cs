using System.CommandLine;
using ActorQuorum.Commands;

namespace ActorQuorum.Cli;

internal sealed class DocumentedCommand(string name, string description, params string[] examples) : Command(name, description)
{
    public IReadOnlyList<string> Examples { get; } = examples;

    public IReadOnlyList<string> Details { get; init; } = [];
}
