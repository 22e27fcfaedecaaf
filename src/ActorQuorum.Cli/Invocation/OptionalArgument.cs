using System.CommandLine;

namespace ActorQuorum.Cli.Invocation;

/// <summary>A text argument that the user may omit. Its value is then null.</summary>
internal sealed class OptionalArgument : Argument<string?>
{
    public OptionalArgument(string name, string description)
        : base(name)
    {
        Description = description;
        Arity = ArgumentArity.ZeroOrOne;
    }
}
