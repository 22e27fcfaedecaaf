using System.CommandLine;

namespace ActorQuorum.Cli.Invocation;

/// <summary>
/// An <c>aq</c> command with examples and additional paragraphs for its <c>--help</c>, which <see cref="HelpWithExamples"/> prints.
/// </summary>
internal sealed class DocumentedCommand(string name, string description, params string[] examples) : Command(name, description)
{
    public IReadOnlyList<string> Examples { get; } = examples;

    public IReadOnlyList<string> Details { get; init; } = [];

    /// <summary>Whether the command's arguments are the flags of another program.</summary>
    public bool HasOwnFlags { get; init; }
}
