using System.Collections;
using System.ComponentModel;
using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using ActorQuorum.LiveSettings;
using Microsoft.Extensions.Configuration;

namespace ActorQuorum.Hosting.LiveSettings;

/// <summary>Finds a setting whose shape does not fit its option. The binder would silently leave that option at its default.</summary>
[UnconditionalSuppressMessage("Trimming", "IL2026", Justification = Trimmed)]
[UnconditionalSuppressMessage("Trimming", "IL2067", Justification = Trimmed)]
[UnconditionalSuppressMessage("Trimming", "IL2070", Justification = Trimmed)]
internal sealed class OptionsShape(IDictionary<string, string?> settings, SettingNames names)
{
    public const string AnObject = "a JSON object";

    private const int MaxDepth = 64;
    private const string Trimmed = "A property whose metadata was trimmed is not checked.";

    private readonly ILookup<string?, string> _children = settings.Keys.SelectMany(ListUpward).Distinct(StringComparer.OrdinalIgnoreCase)
        .ToLookup(ConfigurationPath.GetParentPath, StringComparer.OrdinalIgnoreCase);

    /// <summary>A broken document above the section counts too, because it has taken the section's values away.</summary>
    public (string Name, string Expected)? FindMisfit(string section, Type options) =>
        ListUpward(section).FirstOrDefault(names.IsText) is { } text ? (text, AnObject) : FindAt(section, options);

    private static IEnumerable<string> ListUpward(string name)
    {
        var parts = name.Split(':', MaxDepth);
        return Enumerable.Range(1, parts.Length).Reverse().Select(count => string.Join(':', parts, 0, count));
    }

    private static string GetKey(PropertyInfo property) =>
        property.GetCustomAttribute<ConfigurationKeyNameAttribute>()?.Name ?? property.Name;

    /// <summary>Returns null for a class that is no collection. The items of a dictionary are its values.</summary>
    private static Type? FindItemType(Type type)
    {
        var item = type.GetInterfaces().Append(type).FirstOrDefault(each => Is(each, typeof(IEnumerable<>)))?.GenericTypeArguments[0];
        if (item is null) return type.IsAssignableTo(typeof(IEnumerable)) ? typeof(object) : null;
        return Is(item, typeof(KeyValuePair<,>)) ? item.GenericTypeArguments[1] : item;

        static bool Is(Type closed, Type open) => closed.IsGenericType && closed.GetGenericTypeDefinition() == open;
    }

    private (string Name, string Expected)? FindAt(string name, Type type)
    {
        if (type == typeof(object) || type == typeof(byte[]) || type.IsAssignableTo(typeof(IConfiguration))) return null;
        settings.TryGetValue(name, out var value);
        var hasChildren = _children.Contains(name);
        if (value is null && !hasChildren) return null;
        var converter = TypeDescriptor.GetConverter(type);
        if (converter.CanConvertFrom(typeof(string)))
        {
            var plain = Nullable.GetUnderlyingType(type) ?? type;
            var fits = value is null ? Type.GetTypeCode(plain) == TypeCode.Object && plain != typeof(TimeSpan) : Converts(converter, value);
            return fits ? null : (name, $"a value of the type {plain.Name}");
        }

        var item = FindItemType(type);
        var isEmptyArray = item is not null && value == "";
        if (names.IsText(name) || !(hasChildren || names.IsDocument(name) || isEmptyArray))
            return (name, item is null ? AnObject : "a JSON array or object, such as []");
        if (item is null && _children[name].Contains($"{name}:0", StringComparer.OrdinalIgnoreCase)) return (name, AnObject);
        var misfits = item is null ? FindInProperties(name, type) : _children[name].Select(child => FindAt(child, item));
        return misfits.FirstOrDefault(misfit => misfit is not null);
    }

    /// <summary>Of two properties for one key, the one with a setter counts. The other is computed from it.</summary>
    private IEnumerable<(string Name, string Expected)?> FindInProperties(string name, Type type) =>
        type.GetProperties(BindingFlags.Public | BindingFlags.Instance).OrderBy(property => !property.CanWrite).DistinctBy(GetKey)
            .Select(property => FindAt($"{name}:{GetKey(property)}", property.PropertyType));

    private static bool Converts(TypeConverter converter, string value)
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
