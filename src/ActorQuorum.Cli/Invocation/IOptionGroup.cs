using System.CommandLine;

namespace ActorQuorum.Cli.Invocation;

/// <summary>Options and arguments that several commands share. A command lists a group in its initializer, like a single option.</summary>
internal interface IOptionGroup
{
    /// <summary>The options and arguments, in the order in which the help shows them.</summary>
    IEnumerable<Symbol> Symbols { get; }
}

/// <summary>Lets the collection initializer of a <see cref="Command"/> take an <see cref="IOptionGroup"/>.</summary>
internal static class OptionGroupExtensions
{
    public static void Add(this Command command, IOptionGroup group)
    {
        foreach (var argument in group.Symbols.OfType<Argument>()) command.Add(argument);
        foreach (var option in group.Symbols.OfType<Option>()) command.Add(option);
    }
}
