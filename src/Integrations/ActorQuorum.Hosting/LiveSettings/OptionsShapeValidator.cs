using System.Collections;
using System.ComponentModel;
using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using ActorQuorum.LiveSettings;
using Microsoft.Extensions.Configuration;

namespace ActorQuorum.Hosting.LiveSettings;

/// <summary>
/// Checks by reflection that the settings stored in the cluster have the shape of an options type, for <c>KeepLastValid</c>. For example,
/// it finds plain text in place of a list, which the configuration binder would silently skip, leaving the property at its default.
/// </summary>
/// <param name="settings">The settings that are stored in the cluster.</param>
/// <param name="merged">The application's configuration from all sources.</param>
[UnconditionalSuppressMessage("Trimming", "IL2026", Justification = TrimmingJustification)]
[UnconditionalSuppressMessage("Trimming", "IL2067", Justification = TrimmingJustification)]
[UnconditionalSuppressMessage("Trimming", "IL2072", Justification = TrimmingJustification)]
[UnconditionalSuppressMessage("Trimming", "IL2070", Justification = TrimmingJustification)]
internal sealed class OptionsShapeValidator(StoredSettings settings, IConfiguration merged)
{
    public const string ExpectedObject = "a JSON object";

    private const int MaxDepth = 64;
    public const string TrimmingJustification = "A property whose metadata was trimmed is not checked.";

    /// <summary>
    /// Returns the first setting that does not match its type, with a description of the expected value, or null. Plain text in a parent of
    /// the section also counts, because a malformed JSON document there removes the section's values.
    /// </summary>
    public (string Name, string Expected)? FindMismatch(string section, Type options)
    {
        for (var name = section; name is not null; name = ConfigurationPath.GetParentPath(name))
            if (settings.IsText(name))
                return (name, ExpectedObject);
        return FindAt(section, options);
    }

    /// <summary>Describes the value that a property needs if the empty string cannot be converted to its type, or returns null.</summary>
    /// <param name="options">The options type.</param>
    /// <param name="path">The path from that type to the property, such as <c>Limits:Size</c>.</param>
    public static string? CheckEmptyValue(Type options, string path)
    {
        var type = options;
        foreach (var key in path.Split(':', StringSplitOptions.RemoveEmptyEntries))
        {
            var property = ListProperties(type).FirstOrDefault(each => GetKey(each).Equals(key, StringComparison.OrdinalIgnoreCase));
            if (property is null || (property.PropertyType.IsValueType && !property.CanWrite)) return null;
            type = property.PropertyType;
        }

        var converter = TypeDescriptor.GetConverter(type);
        return converter.CanConvertFrom(typeof(string)) && !CanConvert(converter, "") ? $"a value of the type {type.Name}" : null;
    }

    public bool HasStoredChildren(string name) => name.AsSpan().Count(':') < MaxDepth && settings.ListValues(Join(name, "")).Any();

    /// <summary>
    /// Lists the bindable properties. If two properties map to the same key, the one with a setter is used, because the other is computed
    /// from it.
    /// </summary>
    public static IEnumerable<PropertyInfo> ListProperties(Type type) =>
        type.GetProperties(BindingFlags.Public | BindingFlags.Instance).Where(property => property.GetIndexParameters() is [])
            .OrderBy(property => !property.CanWrite).DistinctBy(GetKey);

    public static string GetKey(PropertyInfo property) =>
        property.GetCustomAttribute<ConfigurationKeyNameAttribute>()?.Name ?? property.Name;

    /// <summary>
    /// Returns the item type of a collection, or null if the type is not a collection. For a dictionary, it returns the value type and sets
    /// <paramref name="key"/> to the key type.
    /// </summary>
    public static Type? FindItemType(Type type, out Type key)
    {
        key = typeof(string);
        var item = type.GetInterfaces().Append(type).FirstOrDefault(each => Is(each, typeof(IEnumerable<>)))?.GenericTypeArguments[0];
        if (item is null) return type.IsAssignableTo(typeof(IEnumerable)) ? typeof(object) : null;
        if (!Is(item, typeof(KeyValuePair<,>))) return item;
        key = item.GenericTypeArguments[0];
        return item.GenericTypeArguments[1];

        static bool Is(Type closed, Type open) => closed.IsGenericType && closed.GetGenericTypeDefinition() == open;
    }

    public static string Join(string section, string key) => section.Length == 0 ? key : $"{section}:{key}";

    private (string Name, string Expected)? FindAt(string name, Type type)
    {
        if (type == typeof(object) || type == typeof(byte[]) || type.IsAssignableTo(typeof(IConfiguration))) return null;
        var isStored = settings.TryGet(name, out var value);
        var hasChildren = HasStoredChildren(name);
        var allowsNull = !type.IsValueType || Nullable.GetUnderlyingType(type) is not null;

        // There is nothing to check if the setting is absent, or is a stored null that the type allows.
        if (value is null && !hasChildren && (!isStored || allowsNull)) return null;
        var converter = TypeDescriptor.GetConverter(type);
        if (converter.CanConvertFrom(typeof(string)))
        {
            // Check the effective value, because a later configuration source can override the stored one.
            value = merged[name];
            var plain = Nullable.GetUnderlyingType(type) ?? type;

            // A setting without a value has only child keys, from which the binder can build only a complex type. TimeSpan has the type
            // code Object too, but is a scalar.
            var fits = value is null ? Type.GetTypeCode(plain) == TypeCode.Object
                && plain != typeof(TimeSpan) : CanConvert(converter, value);
            return fits ? null : (name, $"a value of the type {plain.Name}");
        }

        var item = FindItemType(type, out var key);
        var isEmptyArray = item is not null && value == "";

        // The type is an object or a collection, so it needs child keys, a JSON document, or the empty string that stands for [].
        if (settings.IsText(name) || !(hasChildren || settings.Find(name)?.Document is not null || isEmptyArray))
            return (name, item is null ? ExpectedObject : "a JSON array or object, such as []");

        // A child named 0 means that an array was stored in place of an object.
        var children = hasChildren ? settings.ListChildKeys(Join(name, "")).Distinct(StringComparer.OrdinalIgnoreCase) : [];
        if (item is null && children.Contains("0")) return (name, ExpectedObject);
        var mismatches = item is null ? FindInProperties(name, type) : children.Select(child => FindInItem(Join(name, child), key, item));
        return mismatches.FirstOrDefault(mismatch => mismatch is not null);
    }

    private (string Name, string Expected)? FindInItem(string name, Type key, Type item)
    {
        var isFolder = name.EndsWith(':');
        if (isFolder) return null;
        if (!CanConvert(TypeDescriptor.GetConverter(key), ConfigurationPath.GetSectionKey(name)))
            return (name, $"named with a valid dictionary key of the type {key.Name}");
        return FindAt(name, item);
    }

    private IEnumerable<(string Name, string Expected)?> FindInProperties(string name, Type type) =>
        ListProperties(type).Select(property => FindAt(Join(name, GetKey(property)), property.PropertyType));

    private static bool CanConvert(TypeConverter converter, string value)
    {
        try
        {
            converter.ConvertFromInvariantString(value);
            return true;
        }
        catch (Exception error) when (error is FormatException or ArgumentException or NotSupportedException or OverflowException)
        {
            return false;
        }
    }
}
