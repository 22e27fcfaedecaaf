using System.CommandLine;

namespace ActorQuorum.Cli.Output;

/// <summary>
/// The <c>--output</c> option, which selects a command's <see cref="OutputFormat"/>. It also accepts etcdctl's name, <c>--write-out</c>.
/// </summary>
internal sealed class OutputOption
{
    private readonly OutputFormat _defaultFormat;
    private readonly Option<string?> _option;

    public Option Option => _option;

    public OutputOption(OutputFormat defaultFormat)
    {
        _defaultFormat = defaultFormat;
        _option = new("--output", "-o", "--write-out", "-w") { Description = $"The output format [default: {GetName(defaultFormat)}]." };
        _option.AcceptOnlyFromAmong([.. Enum.GetValues<OutputFormat>().Select(GetName)]);
    }

    public OutputFormat GetValue(ParseResult parsed) =>
        parsed.GetValue(_option) is { } word ? Enum.Parse<OutputFormat>(word, ignoreCase: true) : _defaultFormat;

#pragma warning disable CA1308 // The names on the command line are in lower case. They are not converted back.
    private static string GetName(OutputFormat format) => format.ToString().ToLowerInvariant();
#pragma warning restore CA1308
}
