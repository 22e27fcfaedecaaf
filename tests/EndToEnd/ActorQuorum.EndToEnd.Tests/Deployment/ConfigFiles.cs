using System.Text.Json;
using System.Text.Json.Nodes;
using ActorQuorum.EndToEnd.Tests.Harness;
using YamlDotNet.Core;
using YamlDotNet.Core.Events;
using YamlDotNet.Serialization;

namespace ActorQuorum.EndToEnd.Tests.Deployment;

/// <summary>Reads the files in <c>config/</c>, and runs the tools that check them.</summary>
internal static class ConfigFiles
{
    public static string GetPath(string name) => Path.Combine(Repository.Root, "config", name);

    /// <summary>Returns the documents of a YAML file. All scalars are strings.</summary>
    public static List<JsonNode> ReadYaml(string name)
    {
        var parser = new MergingParser(new Parser(new StringReader(File.ReadAllText(GetPath(name)))));
        parser.Consume<StreamStart>();
        List<JsonNode> documents = [];
        while (parser.Accept<DocumentStart>(out _))
            documents.Add(JsonSerializer.SerializeToNode(new Deserializer().Deserialize(parser))!);
        return documents;
    }

    /// <summary>Follows a path such as <c>spec/containers/0</c>, and fails if it does not exist.</summary>
    public static JsonNode At(this JsonNode node, string path) => path.Split('/').Aggregate(
        node,
        (parent, key) => (parent is JsonArray && int.TryParse(key, out var index) ? parent[index] : parent[key]).ShouldNotBeNull(path));

    public static string Text(this JsonNode node, string path) => node.At(path).ToString();

    public static JsonNode[] Items(this JsonNode node, string path) => [.. node.At(path).AsArray().OfType<JsonNode>()];

    public static string[] Texts(this JsonNode node, string path) => [.. node.Items(path).Select(item => item.ToString())];

    /// <summary>Starts a tool, or skips the test if the tool is missing.</summary>
    public static CliProcess StartTool(string tool, params IEnumerable<string> arguments)
    {
        Skip.If(CliProcess.Find(tool) is null, $"{tool} is not installed.");
        return CliProcess.StartProgram(tool, arguments);
    }
}
