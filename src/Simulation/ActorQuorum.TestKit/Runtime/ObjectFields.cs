using System.Collections.Concurrent;
using System.Reflection;

namespace ActorQuorum.TestKit.Runtime;

/// <summary>
/// Reads an object's fields by reflection without running any of its code, so that the simulator can inspect an application's state without
/// changing it.
/// </summary>
internal static class ObjectFields
{
    private const BindingFlags Declared = BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.Instance | BindingFlags.DeclaredOnly;

    private static readonly ConcurrentDictionary<Type, FieldInfo[]> s_fields = [];

    /// <summary>Returns the items of an array, or the values of an object's fields.</summary>
    public static IEnumerable<object?> Read(object owner) =>
        (owner is Array items ? items.Cast<object?>() : s_fields.GetOrAdd(owner.GetType(), GetAllFields)
            .Select(field => field.GetValue(owner)))
        .Where(CanInspect);

    /// <summary>Whether a value of this type refers to no other object.</summary>
    public static bool IsScalar(Type type) => type.IsPrimitive || type.IsEnum || type == typeof(string);

    /// <summary>
    /// Whether a value can be inspected. A suspended async method can be an object for which <c>GetType</c> throws.
    /// </summary>
    private static bool CanInspect(object? value)
    {
        try
        {
            GC.KeepAlive(value?.GetType());
            return true;
        }
        catch (NotSupportedException)
        {
            return false;
        }
    }

    private static FieldInfo[] GetAllFields(Type type) =>
    [
        .. type.GetFields(Declared).Where(field => field.FieldType is { IsPointer: false, IsFunctionPointer: false }),
        .. type.BaseType is { } parent ? GetAllFields(parent) : [],
    ];
}
