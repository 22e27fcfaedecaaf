using System.Collections.Concurrent;
using System.Text.Json;
using Google.Protobuf.Reflection;

namespace ActorQuorum.Server.Gateway;

/// <summary>
/// Finds and caches the JSON property names of all fields of the given protobuf types in a message, including nested messages. The JSON
/// gateway uses them to fix up base64 values and large integers before parsing.
/// </summary>
internal sealed class FieldNames(params FieldType[] types)
{
    private readonly ConcurrentDictionary<MessageDescriptor, string[]> _names = new();

    /// <summary>Whether the reader is positioned on a property with one of these names.</summary>
    public static bool IsProperty(in Utf8JsonReader reader, string[] names)
    {
        foreach (var name in reader.TokenType == JsonTokenType.PropertyName ? names : [])
            if (reader.ValueTextEquals(name))
                return true;
        return false;
    }

    public string[] Of(MessageDescriptor message) =>
        _names.GetOrAdd(message, static (root, self) => [.. self.Find(root, []).Distinct()], this);

    private IEnumerable<string> Find(MessageDescriptor message, HashSet<MessageDescriptor> seen) =>
        message.Fields.InDeclarationOrder().SelectMany(field => field.FieldType switch
        {
            FieldType.Message when seen.Add(field.MessageType) => Find(field.MessageType, seen),
            _ when types.Contains(field.FieldType) => [field.Name, field.JsonName],
            _ => [],
        });
}
