using System.Buffers;
using System.Collections;
using System.Diagnostics.CodeAnalysis;
using System.Text.Json;

namespace ActorQuorum.TestKit.Cluster.Recording;

/// <summary>
/// Serializes the anonymous objects of a simulation recording as JSON, omitting null properties. It uses reflection, because
/// <see cref="JsonSerializer"/> needs runtime code generation for anonymous types, which the Native AOT build of the <c>aq</c> tool does
/// not have.
/// </summary>
internal static class RecordedJson
{
    /// <summary>Pass each anonymous object through this method, so that trimming preserves its properties.</summary>
    public static object PreserveProperties<[DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicProperties)] T>(T value)
        where T : class => value;

    public static byte[] Serialize(object value)
    {
        var bytes = new ArrayBufferWriter<byte>();
        using (var writer = new Utf8JsonWriter(bytes)) Write(writer, value);
        return bytes.WrittenSpan.ToArray();
    }

    /// <summary>Writes a value. A byte array must contain JSON, which is copied unchanged.</summary>
    public static void Write(Utf8JsonWriter writer, object? value)
    {
        switch (value)
        {
            case null or string or Enum: writer.WriteStringValue(value?.ToString()); break;
            case bool flag: writer.WriteBooleanValue(flag); break;
            case IConvertible number: writer.WriteNumberValue(number.ToDecimal(null)); break;
            case byte[] json: writer.WriteRawValue(json, skipInputValidation: true); break;
            case IEnumerable items:
                writer.WriteStartArray();
                foreach (var item in items) Write(writer, item);
                writer.WriteEndArray();
                break;
            default:
                writer.WriteStartObject();
                foreach (var property in value.GetType().GetProperties())
                {
                    if (property.GetValue(value) is not { } field) continue;
                    writer.WritePropertyName(JsonNamingPolicy.CamelCase.ConvertName(property.Name));
                    Write(writer, field);
                }

                writer.WriteEndObject();
                break;
        }
    }
}
