using System.Buffers;
using System.Collections;
using System.Diagnostics.CodeAnalysis;
using System.Text.Json;

namespace ActorQuorum.TestKit.Cluster.Recording;

/// <summary>
/// Writes recorded objects as JSON, without their null properties. <see cref="JsonSerializer"/> would have to generate code for the
/// anonymous types, which a native <c>aq</c> cannot do.
/// </summary>
internal static class RecordedJson
{
    /// <summary>Pass each anonymous object through this method, so that the native compiler keeps its properties.</summary>
    public static object Keep<[DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicProperties)] T>(T value)
        where T : class => value;

    public static byte[] From(object value)
    {
        var bytes = new ArrayBufferWriter<byte>();
        using (var writer = new Utf8JsonWriter(bytes)) Write(writer, value);
        return bytes.WrittenSpan.ToArray();
    }

    private static void Write(Utf8JsonWriter writer, object? value)
    {
        switch (value)
        {
            case null or string or Enum: writer.WriteStringValue(value?.ToString()); break;
            case bool flag: writer.WriteBooleanValue(flag); break;
            case IConvertible number: writer.WriteNumberValue(number.ToDecimal(null)); break;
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
