using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace ActorQuorum.Cli.Output;

/// <summary>Prints one JSON document on one line.</summary>
internal static class JsonOutput
{
    // Like etcdctl, leave the + in base64 unescaped. Escaping it matters only in HTML.
    public static readonly JsonWriterOptions Options = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    public static void Print(JsonObject document) => Print(json => document.WriteTo(json));

    /// <summary>Prints an array with one object for each item. It is streamed, so the objects are never all in memory.</summary>
    public static void Print<T>(IEnumerable<T> items, Func<T, JsonObject> convert) => Print(json =>
    {
        json.WriteStartArray();
        foreach (var item in items) convert(item).WriteTo(json);
        json.WriteEndArray();
    });

    public static JsonArray ToJson<T>(this IEnumerable<T> items, Func<T, JsonNode> convert) => new([.. items.Select(convert)]);

    public static JsonArray ToJson(this IEnumerable<string> texts) => texts.ToJson(text => text);

    /// <summary>Prints what <paramref name="write"/> writes, for documents that can be too large to build in memory first.</summary>
    public static void Print(Action<Utf8JsonWriter> write)
    {
        using var output = Console.OpenStandardOutput();
        using (var json = new Utf8JsonWriter(output, Options)) write(json);
        output.WriteByte((byte)'\n');
    }

    public static void WriteObject(this Utf8JsonWriter json, Action write)
    {
        json.WriteStartObject();
        write();
        json.WriteEndObject();
    }
}
