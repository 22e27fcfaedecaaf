using System.CommandLine;
using System.CommandLine.Parsing;
using ActorQuorum.Configuration.Reading;

namespace ActorQuorum.Cli.Commands.Options;

/// <summary>A duration option with the same units as the configuration: 500ms, 10s, 2m, 1h. A bare number means seconds.</summary>
internal sealed class DurationOption : Option<TimeSpan?>
{
    private readonly TimeSpan _default;

    /// <remarks>Pass <see cref="Timeout.InfiniteTimeSpan"/> as the default value for "no limit".</remarks>
    public DurationOption(string name, string description, TimeSpan defaultValue, TimeSpan? min = null, TimeSpan? max = null)
        : base(name)
    {
        _default = defaultValue;
        Description = $"{description} [default: {Show(defaultValue)}].";
        HelpName = "TIME";
        CustomParser = result => Parse(result, min ?? TimeSpan.FromMilliseconds(1), max ?? TimeSpan.FromHours(1));
    }

    public TimeSpan GetValue(ParseResult parsed) => parsed.GetValue(this) ?? _default;

    private TimeSpan? Parse(ArgumentResult result, TimeSpan min, TimeSpan max)
    {
        var text = result.Tokens[0].Value;
        var withUnit = text.Length > 0 && char.IsAsciiDigit(text[^1]) && !text.Contains(':') ? text + "s" : text;
        if (!Durations.TryParse(withUnit, out var duration))
            result.AddError($"{Name}: '{text}' is not a duration such as 500ms, 10s, 2m or 1h.");
        else if (duration < min || duration > max)
            result.AddError($"{Name} {text} is out of range: {Show(min)} to {Show(max)}.");
        return duration;
    }

    private static string Show(TimeSpan duration) => duration switch
    {
        { Ticks: < 0 } => "no limit",
        { TotalHours: >= 1 } => $"{duration.TotalHours}h",
        { TotalMinutes: >= 1, Seconds: 0 } => $"{duration.TotalMinutes}m",
        { TotalSeconds: >= 1 } or { Ticks: 0 } => $"{duration.TotalSeconds}s",
        _ => $"{duration.TotalMilliseconds}ms",
    };
}
