using System.Data.Common;
using System.Globalization;

namespace ActorQuorum.Client.Calls;

/// <summary>
/// Parses a connection string or a configuration section into <see cref="QuorumClientOptions"/>. No error message quotes a value that could
/// be part of the password.
/// </summary>
internal static class ConnectionString
{
    private const string Example = "Endpoints=10.0.0.1:2391,10.0.0.2:2391;User=shop;Password=\"...\"";

    private static readonly string[] s_names =
    [
        nameof(QuorumClientOptions.Endpoints), nameof(QuorumClientOptions.User), nameof(QuorumClientOptions.Password),
        nameof(QuorumClientOptions.AuthorityFile), nameof(QuorumClientOptions.CertificateFile), nameof(QuorumClientOptions.KeyFile),
        nameof(QuorumClientOptions.RequestTimeout), nameof(QuorumClientOptions.PrefersLeader),
    ];

    /// <summary>Parses <c>Name=value</c> pairs that are separated by semicolons. The endpoints may come first without a name.</summary>
    /// <exception cref="ArgumentException">The text is invalid.</exception>
    public static QuorumClientOptions Parse(string text)
    {
        var pairs = new DbConnectionStringBuilder();
        try
        {
            pairs.ConnectionString = text.Split(';')[0].Contains('=', StringComparison.Ordinal) ? text : $"Endpoints={text}";
        }
        catch (ArgumentException e)
        {
            throw new ArgumentException($"The connection string is invalid. {e.Message} Use the form {Example}", e);
        }

        return Read(pairs.Keys.Cast<string>().Select(name => (name, (string?)pairs[name])), "The connection string");
    }

    /// <summary>Validates name-value pairs, and converts them to options.</summary>
    /// <param name="settings">The pairs. Names are case-insensitive, and <c>-</c> and <c>_</c> in them are ignored.</param>
    /// <param name="origin">Where the settings come from, phrased as the start of an error message.</param>
    /// <exception cref="ArgumentException">A setting is invalid.</exception>
    public static QuorumClientOptions Read(IEnumerable<(string Name, string? Value)> settings, string origin)
    {
        var values = new Dictionary<string, string?>(StringComparer.OrdinalIgnoreCase);
        foreach (var (name, value) in settings) values[string.Concat(name.Where(next => next is not ('-' or '_')))] = value;
        if (values.Keys.Except(s_names, values.Comparer).FirstOrDefault() is { } unknown)
        {
            var which = values.ContainsKey(nameof(QuorumClientOptions.Password))
                ? "an unknown setting, or a password with a semicolon that is not in quotes"
                : $"the unknown setting '{unknown}'";
            throw new ArgumentException($"{origin} has {which}. The settings are {string.Join(", ", s_names)}.");
        }

        var options = new QuorumClientOptions
        {
            Endpoints = EndpointAddress.Split(Get(nameof(QuorumClientOptions.Endpoints)) ?? ""),
            User = Get(nameof(QuorumClientOptions.User)),
            Password = Get(nameof(QuorumClientOptions.Password)),
            AuthorityFile = Get(nameof(QuorumClientOptions.AuthorityFile)),
            CertificateFile = Get(nameof(QuorumClientOptions.CertificateFile)),
            KeyFile = Get(nameof(QuorumClientOptions.KeyFile)),
            PrefersLeader = bool.TryParse(Get(nameof(QuorumClientOptions.PrefersLeader)) ?? "true", out var prefersLeader)
                ? prefersLeader
                : throw new ArgumentException($"{origin} has an invalid PrefersLeader. Use true or false."),
        };
        if (options.Endpoints.Count == 0) throw new ArgumentException($"{origin} has no Endpoints. Add some, such as 127.0.0.1:2391.");
        if (options is { User: null, Password: not null }) throw new ArgumentException($"{origin} has a Password, but no User.");
        if (Get(nameof(QuorumClientOptions.RequestTimeout)) is not { } timeout) return options;
        return ParseDuration(timeout) is { Ticks: > 0, TotalDays: <= 1 } duration
            ? options with { RequestTimeout = duration }
            : throw new ArgumentException($"{origin} has an invalid RequestTimeout. Use up to a day, as in 5s, 500ms or 00:00:05.");

        string? Get(string name) => values.GetValueOrDefault(name) is [_, ..] value ? value : null;
    }

    /// <summary>
    /// Parses a duration such as <c>500ms</c>, <c>5s</c>, <c>1m</c> or <c>00:00:05</c>. It rejects a number without a unit, which .NET
    /// would interpret as days.
    /// </summary>
    private static TimeSpan? ParseDuration(string text)
    {
        if (text.Contains(':', StringComparison.Ordinal))
            return TimeSpan.TryParse(text, CultureInfo.InvariantCulture, out var time) ? time : null;
        var number = text.TrimEnd('m', 's');
        if (!int.TryParse(number, CultureInfo.InvariantCulture, out var count)) return null;
        return text[number.Length..] switch
        {
            "ms" => TimeSpan.FromMilliseconds(count),
            "s" => TimeSpan.FromSeconds(count),
            "m" => TimeSpan.FromMinutes(count),
            _ => null,
        };
    }
}
