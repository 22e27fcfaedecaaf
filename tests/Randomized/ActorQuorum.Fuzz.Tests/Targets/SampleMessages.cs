using System.Collections;
using Google.Protobuf;
using Google.Protobuf.Reflection;

namespace ActorQuorum.Fuzz.Tests.Targets;

/// <summary>Messages with all fields set, made from their schema.</summary>
internal static class SampleMessages
{
    private const int Choices = 8;
    private const int Depth = 3;

    /// <summary>Returns sample messages of a type, which differ in their enum values and oneof cases.</summary>
    public static IEnumerable<IMessage> Of(MessageDescriptor type) =>
        Enumerable.Range(0, Choices).Select(choice => Fill(type, choice, Depth)).DistinctBy(message => message.ToByteString());

    private static IMessage Fill(MessageDescriptor type, int choice, int depth)
    {
        var message = type.Parser.ParseFrom(ByteString.Empty);
        foreach (var field in type.Fields.InFieldNumberOrder())
        {
            var isExcluded = field.ContainingOneof is { } oneof && oneof.Fields[choice % oneof.Fields.Count] != field;
            if (isExcluded || field.IsMap || (field.FieldType == FieldType.Message && depth == 0)) continue;
            var value = CreateValue(field, choice, depth);
            if (field.IsRepeated) ((IList)field.Accessor.GetValue(message)).Add(value);
            else field.Accessor.SetValue(message, value);
        }

        return message;
    }

    private static object CreateValue(FieldDescriptor field, int choice, int depth) => field.FieldType switch
    {
        FieldType.Message => Fill(field.MessageType, choice, depth - 1),
        FieldType.Enum => field.EnumType.Values[choice % field.EnumType.Values.Count].Number,
        FieldType.Bool => true,
        FieldType.String => "a",
        FieldType.Bytes => ByteString.CopyFromUtf8("a"),
        FieldType.Double => 1.0,
        FieldType.Float => 1.0f,
        FieldType.Int32 or FieldType.SInt32 or FieldType.SFixed32 => 1,
        FieldType.UInt32 or FieldType.Fixed32 => 1u,
        FieldType.UInt64 or FieldType.Fixed64 => 1ul,
        _ => 1L,
    };
}
