using System.CommandLine;
using System.CommandLine.Parsing;
using System.Globalization;
using ActorQuorum.Configuration.Hocon;

namespace ActorQuorum.Cli.Keys;

/// <summary>Parses and formats lease arguments. Lease ids are hexadecimal, as in etcdctl.</summary>
internal static class LeaseSyntax
{
    public static Argument<long> Id() => new("ID")
    {
        Description = "The ID of the lease, in hexadecimal.",
        CustomParser = result => ParseId(result, errorPrefix: "") ?? 0,
    };

    public static Option<long?> Option(string name, string description) => new(name)
    {
        Description = description,
        HelpName = "ID",
        CustomParser = result => ParseId(result, errorPrefix: $"{name}: "),
    };

    /// <summary>Creates the argument for a time to live, in seconds.</summary>
    public static Argument<long> TimeToLive() => new("TTL")
    {
        Description = "The TTL: how long the lease lasts without a keep-alive, in whole seconds and at least 2s.",
        HelpName = "TIME",
        CustomParser = result =>
        {
            var text = result.Tokens[0].Value;
            if (HoconUnits.TryParseDuration(text.Length > 0 && char.IsAsciiDigit(text[^1]) ? text + "s" : text, out var time)
                && time > TimeSpan.Zero)
                return (long)Math.Ceiling(time.TotalSeconds);
            result.AddError($"'{text}' is not a duration such as 10s, 2m or 1h.");
            return 0;
        },
    };

    /// <summary>Formats an id like etcdctl.</summary>
    public static string FormatId(long id) => id < 0
        ? "-" + unchecked((ulong)-id).ToString("x15", CultureInfo.InvariantCulture)
        : $"{id:x16}";

    private static long? ParseId(ArgumentResult result, string errorPrefix)
    {
        var word = result.Tokens[0].Value;
        var isNegative = word.StartsWith('-');
        if (long.TryParse(isNegative ? word[1..] : word, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out var id)
            && id > 0)
            return isNegative ? -id : id;
        result.AddError($"{errorPrefix}'{word}' is not a lease ID such as 32695410dcc0ca06.");
        return null;
    }
}
