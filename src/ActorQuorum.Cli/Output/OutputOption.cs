using System.CommandLine;

namespace ActorQuorum.Cli.Output;

/// <summary>
/// The <c>--output</c> option, which selects a command's <see cref="OutputFormat"/>. It also accepts etcdctl's name, <c>--write-out</c>.
/// </summary>
internal sealed class OutputOption : Option<string?>
{
    private readonly OutputFormat _defaultFormat;

    public OutputOption(OutputFormat defaultFormat)
        : base("--output", "-o", "--write-out", "-w")
    {
        _defaultFormat = defaultFormat;
        Description = $"The output format [default: {GetName(defaultFormat)}].";
        this.AcceptOnlyFromAmong([.. Enum.GetValues<OutputFormat>().Select(GetName)]);
    }

    public OutputFormat GetValue(ParseResult parsed) =>
        parsed.GetValue(this) is { } word ? Enum.Parse<OutputFormat>(word, ignoreCase: true) : _defaultFormat;

    private static string GetName(OutputFormat format) => format.ToString().ToLowerInvariant();
}
