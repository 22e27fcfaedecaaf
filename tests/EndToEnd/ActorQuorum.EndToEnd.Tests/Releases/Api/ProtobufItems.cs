using System.Reflection;
using Google.Protobuf;
using Google.Protobuf.Reflection;

namespace ActorQuorum.EndToEnd.Tests.Releases.Api;

/// <summary>Lists the gRPC methods that an assembly declares, and the fields of their messages.</summary>
internal static class ProtobufItems
{
    public static IEnumerable<MethodDescriptor> FindMethods(Assembly assembly) => assembly.GetTypes()
        .Where(type => !type.IsAssignableTo(typeof(IMessage)))
        .Select(type => type.GetProperty("Descriptor", BindingFlags.Public | BindingFlags.Static)?.GetValue(null))
        .OfType<FileDescriptor>()
        .SelectMany(file => file.Services)
        .SelectMany(service => service.Methods);

    public static string GetPath(MethodDescriptor method) => $"/{method.Service.FullName}/{method.Name}";

    /// <remarks>The package of a message is left out, because neither gRPC nor JSON sends it.</remarks>
    public static IEnumerable<string> ListFields(IEnumerable<MethodDescriptor> methods)
    {
        HashSet<MessageDescriptor> seen = [];
        return [.. methods.SelectMany(method => List(method.InputType).Concat(List(method.OutputType)))];

        IEnumerable<string> List(MessageDescriptor message) =>
            seen.Add(message) ? [.. message.Fields.InFieldNumberOrder().SelectMany(ListField)] : [];

        IEnumerable<string> ListField(FieldDescriptor field) =>
        [
            $"field {GetName(field.ContainingType)}.{field.Name} = {field.FieldNumber} {field.FieldType}{(field.IsRepeated ? "[]" : "")}",
            .. field.FieldType switch
            {
                FieldType.Message => List(field.MessageType),
                FieldType.Enum => field.EnumType.Values.Select(value => $"field {GetName(field.EnumType)}.{value.Name} = {value.Number}"),
                _ => [],
            },
        ];
    }

    private static string GetName(IDescriptor type) => type.FullName[(type.File.Package.Length + 1)..];
}
