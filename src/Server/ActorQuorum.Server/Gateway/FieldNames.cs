using System.Collections.Concurrent;
using Google.Protobuf.Reflection;

namespace ActorQuorum.Server.Gateway;

/// <summary>
/// Finds and caches the JSON property names of all fields of the given protobuf types in a message, including nested messages. The JSON
/// gateway uses them to fix up base64 values and large integers before parsing.
/// </summary>
internal sealed class FieldNames(params FieldType[] types)
{
    private readonly ConcurrentDictionary<MessageDescriptor, string[]> _names = new();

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
