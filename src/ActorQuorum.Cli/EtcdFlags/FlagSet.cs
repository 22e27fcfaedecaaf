using ActorQuorum.Configuration;
using ActorQuorum.Configuration.Hocon;
using ActorQuorum.Configuration.Reading;

namespace ActorQuorum.Cli.EtcdFlags;

/// <summary>
/// The etcd settings that were given to <c>aq etcd</c>. Command-line flags override <c>ETCD_*</c> environment variables and, as in etcd, a
/// <c>--config-file</c> replaces both.
/// </summary>
internal sealed class FlagSet
{
    private const string Prefix = "ETCD_";

    private readonly Dictionary<string, FlagValue> _values = [];
    private readonly List<string> _notices = [];

    /// <exception cref="ConfigurationException">A flag is unknown, invalid or rejected.</exception>
    public FlagSet(IReadOnlyList<string> arguments, IEnumerable<KeyValuePair<string, string>> variables)
    {
        foreach (var value in ReadVariables(variables).ToArray().Concat(ReadArguments(arguments))) Add(value);
        if (this["config-file"] is { } file)
        {
            if ((this["root-password"] ?? this["root-password-file"]) is { } password)
                throw password.Reject(password.Flag.RejectedBecause!);
            foreach (var value in _values.Values.Where(value => value != file)) Ignore(value, "as in etcd, the file replaces all flags");
            _values.Clear();
            foreach (var value in EtcdFile.Read(file.Text, _notices)) Add(value);
        }

        foreach (var value in _values.Values.Where(value => value.Text.Length > 0))
        {
            var flag = value.Flag;
            if (flag.RejectedBecause is { } why && (flag.IsSwitch ? value.IsOn : !flag.AcceptedValues.Contains(value.Text)))
                throw value.Reject(why);
            if (flag.IgnoredBecause is { } reason) Ignore(value, reason);
        }
    }

    /// <summary>One message for each flag that has no effect.</summary>
    public IReadOnlyList<string> Notices => _notices;

    /// <summary>Returns null if the flag is not given or empty.</summary>
    public FlagValue? this[string name] => _values.GetValueOrDefault(name) is { Text.Length: > 0 } value ? value : null;

    public static string Suggest(string name) =>
        Spelling.Nearest(name, FlagCatalog.Names) is { } nearest ? $"; did you mean {nearest}?" : ".";

    public void Ignore(FlagValue? value, string why)
    {
        if (value is not null) _notices.Add($"ignores {value.Source}: {why}.");
    }

    public void AddNotice(string message) => _notices.Add(message);

    /// <summary>
    /// Parses flags in Go's syntax: one or two dashes, and the value after '=' or, except for a Boolean switch, in the next argument.
    /// </summary>
    private static IEnumerable<FlagValue> ReadArguments(IReadOnlyList<string> arguments)
    {
        for (var i = 0; i < arguments.Count; i++)
        {
            var parts = arguments[i].TrimEnd('\r').Split('=', 2);
            var origin = new Origin(parts[0], 0);
            if (!parts[0].StartsWith('-'))
                throw origin.Error("this is not a flag. Write --name=value, and for a switch --name or --name=false.");
            var name = parts[0].TrimStart('-');
            if (FlagCatalog.Find(name) is not { } flag) throw origin.Error($"this is not a flag of etcd 3.4 to 3.6{Suggest(name)}");
            var text = parts is [_, var given] ? given
                : flag.IsSwitch ? "true"
                : ++i < arguments.Count ? arguments[i].TrimEnd('\r')
                : throw origin.Error("the flag needs a value.");
            yield return new(flag, text, origin);
        }
    }

    private IEnumerable<FlagValue> ReadVariables(IEnumerable<KeyValuePair<string, string>> variables)
    {
        foreach (var (variable, text) in variables.Where(v => v.Key.StartsWith(Prefix, StringComparison.Ordinal) && v.Value.Length > 0))
        {
            // Images and Kubernetes set many other variables with this prefix, such as ETCD_VERSION and ETCD_SERVICE_HOST.
            if (FlagCatalog.Find(variable[Prefix.Length..].ToLowerInvariant().Replace('_', '-')) is { Name: not "version" } flag)
                yield return new(flag, text.TrimEnd('\r', '\n'), new($"variable {variable}", 0));
            else
                _notices.Add($"ignores environment variable {variable}: it is not a setting of etcd.");
        }
    }

    private void Add(FlagValue value)
    {
        if (this[value.Flag.Name] is { } earlier && earlier.Text != value.Text) Ignore(earlier, $"{value.Source} overrides it");
        _values[value.Flag.Name] = value;
    }
}
