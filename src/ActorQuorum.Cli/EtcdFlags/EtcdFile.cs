using ActorQuorum.Configuration;
using ActorQuorum.Configuration.Hocon;
using ActorQuorum.Platform.Files;
using YamlDotNet.Core;
using YamlDotNet.Core.Events;

namespace ActorQuorum.Cli.EtcdFlags;

/// <summary>
/// Reads etcd's YAML configuration file (<c>--config-file</c>) into flag values for <c>aq etcd</c>. It uses the streaming parser instead of
/// building a tree, so that deep nesting or aliases cannot exhaust memory.
/// </summary>
internal sealed class EtcdFile(string path, IParser parser, List<string> notices)
{
    private const int MaxDepth = 16;

    // The sections whose keys are flags, with the prefix of those flags.
    private static readonly Dictionary<string, string> s_sections = new()
    {
        ["client-transport-security"] = "", ["peer-transport-security"] = "peer-", ["discovery-config"] = "discovery-",
    };

    private readonly List<FlagValue> _values = [];

    /// <exception cref="ConfigurationException">The file is missing or invalid.</exception>
    public static IReadOnlyList<FlagValue> Read(string path, List<string> notices)
    {
        try
        {
            var text = StrictStreamReader.ReadAll(File.OpenRead(path), HoconLimits.FileSizeBytes);
            return new EtcdFile(path, new Parser(new StringReader(text)), notices).ReadDocument();
        }
        catch (InvalidTextException e)
        {
            throw new Origin(path, e.Line).Error(e.Problem, e);
        }
        catch (YamlException e)
        {
            throw new Origin(path, (int)e.Start.Line).Error($"this is not valid YAML: {e.Message}", e);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or InvalidOperationException)
        {
            throw new Origin(path, 0).Error($"the file cannot be read: {e.Message}", e);
        }
    }

    private Origin Here => new(path, (int)(parser.Current?.Start.Line ?? 1));

    private static string ToFlagName(string prefix, string key) => (prefix, key) switch
    {
        ("", "crl-file") => "client-crl-file",
        ("", "allowed-cn" or "allowed-hostname") => $"client-cert-{key}",
        ("peer-", "allowed-cn" or "allowed-hostname") => $"peer-cert-{key}",
        _ => key.StartsWith(prefix, StringComparison.Ordinal) ? key : prefix + key,
    };

    private List<FlagValue> ReadDocument()
    {
        parser.Consume<StreamStart>();
        if (!parser.TryConsume<DocumentStart>(out _) || !parser.Accept<MappingStart>(out _))
            throw Here.Error("the file has no settings: write one on each line, as in name: infra1.");
        ReadMapping(prefix: null);
        parser.Consume<DocumentEnd>();
        return parser.Accept<StreamEnd>(out _) ? _values : throw Here.Error("a second YAML document starts here: remove the line ---.");
    }

    private void ReadMapping(string? prefix)
    {
        parser.Consume<MappingStart>();
        while (!parser.TryConsume<MappingEnd>(out _))
        {
            var origin = Here;
            var key = ReadScalar();
            if (prefix is null && s_sections.TryGetValue(key, out var inner))
            {
                if (parser.Accept<MappingStart>(out _)) ReadMapping(inner);
                else if (ReadScalar().Length > 0) throw origin.Error($"{key} must be a section with indented keys.");
            }
            else if (FlagCatalog.Find(ToFlagName(prefix ?? "", key)) is { } flag)
            {
                _values.Add(new(flag, ReadValue(), origin));
            }
            else
            {
                // etcd skips unknown keys too.
                notices.Add($"ignores {key} ({origin}): it is not a setting of etcd{FlagSet.Suggest(key)}");
                Skip();
            }
        }
    }

    private string ReadValue()
    {
        if (!parser.TryConsume<SequenceStart>(out _)) return ReadScalar();
        List<string> items = [];
        while (!parser.TryConsume<SequenceEnd>(out _)) items.Add(ReadScalar());
        return string.Join(',', items);
    }

    private string ReadScalar()
    {
        if (!parser.TryConsume<Scalar>(out var scalar)) throw Here.Error("expected a plain value, without aliases or nested keys.");
        return scalar is { Style: ScalarStyle.Plain, Value: "~" or "null" } ? "" : scalar.Value.Trim();
    }

    private void Skip()
    {
        var depth = 0;
        do
        {
            depth += parser.Consume<ParsingEvent>().NestingIncrease;
            if (depth > MaxDepth) throw Here.Error($"values are nested more than {MaxDepth} levels deep; use fewer levels.");
        }
        while (depth > 0);
    }
}
