using System.CommandLine;
using ActorQuorum.Cli.Keys;

namespace ActorQuorum.Cli.Commands.Options;

/// <summary>
/// The <c>--namespace</c> option of the commands that take keys. It selects the <see cref="Keyspace"/>, which maps the typed keys to stored
/// keys.
/// </summary>
internal sealed class NamespaceOption : Option<Keyspace?>
{
    public NamespaceOption()
        : base("--namespace")
    {
        Description = $"The namespace of the keys [default: {Keyspace.DefaultName}, in which keys are stored unchanged].";
        HelpName = "NAME";
        CustomParser = Keyspace.Parse;
    }

    public Keyspace GetValue(ParseResult parsed) => parsed.GetValue(this) ?? Keyspace.Default;
}
