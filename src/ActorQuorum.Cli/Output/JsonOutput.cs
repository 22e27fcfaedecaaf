using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Nodes;
using ActorQuorum.Cli.Invocation;

namespace ActorQuorum.Cli.Output;

/// <summary>Prints one JSON document on one line.</summary>
internal static class JsonOutput
{
    // Like etcdctl, leave the + in base64 unescaped. Escaping it matters only in HTML.
    private static readonly JsonWriterOptions Options = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    public static int Print(JsonObject document) => Print(json => document.WriteTo(json));

    /// <summary>Prints an array with one object for each item. It is streamed, so the objects are never all in memory.</summary>
    public static int Print<T>(IEnumerable<T> items, Func<T, JsonObject> convert) => Print(json =>
    {
        json.WriteStartArray();
        foreach (var item in items) convert(item).WriteTo(json);
        json.WriteEndArray();
    });

    public static JsonArray ToJson<T>(this IEnumerable<T> items, Func<T, JsonNode> convert) => new([.. items.Select(convert)]);

    public static JsonArray ToJson(this IEnumerable<string> texts) => texts.ToJson(text => text);

    /// <summary>Prints what <paramref name="write"/> writes, for documents that can be too large to build in memory first.</summary>
    public static int Print(Action<Utf8JsonWriter> write)
    {
        using var output = Console.OpenStandardOutput();
        using (var json = new Utf8JsonWriter(output, Options)) write(json);
        output.WriteByte((byte)'\n');
        return ExitCode.Ok;
    }

    public static void WriteObjects<T>(this Utf8JsonWriter json, IEnumerable<T> items, Action<T> write)
    {
        json.WriteStartArray();
        foreach (var item in items) json.WriteObject(() => write(item));
        json.WriteEndArray();
    }

    public static void WriteStrings(this Utf8JsonWriter json, string name, IEnumerable<string> values)
    {
        json.WriteStartArray(name);
        foreach (var value in values) json.WriteStringValue(value);
        json.WriteEndArray();
    }

    public static void WriteObject(this Utf8JsonWriter json, Action write)
    {
        json.WriteStartObject();
        write();
        json.WriteEndObject();
    }
}
