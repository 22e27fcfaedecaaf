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
    private const string Trimmed = "A property whose metadata was trimmed is not checked.";
    private const string AnObject = "a JSON object";

    public (string Name, string Expected)? FindMisfit(string section, Type options)
    {
        if (names.IsText(section)) return (section, AnObject);
        return HasChildren(section) ? FindBelow(section, options) : FindAbove(section);
    }

    /// <summary>Finds a broken document that has taken away all the values below it.</summary>
    public (string Name, string Expected)? FindAbove(string section)
    {
        for (var parent = ConfigurationPath.GetParentPath(section); parent is not null; parent = ConfigurationPath.GetParentPath(parent))
            if (names.IsText(parent) && !HasChildren(parent))
                return (parent, AnObject);
        return null;
    }

    private (string Name, string Expected)? FindAt(string name, Type type)
    {
        if (type == typeof(object) || type == typeof(byte[]) || type.IsAssignableTo(typeof(IConfiguration))) return null;
        var hasValue = settings.TryGetValue(name, out var value) && value is not null;
        var hasChildren = HasChildren(name);
        if (!hasValue && !hasChildren) return null;
        if (TypeDescriptor.GetConverter(type).CanConvertFrom(typeof(string)))
        {
            var isScalar = Type.GetTypeCode(Nullable.GetUnderlyingType(type) ?? type) != TypeCode.Object || type == typeof(TimeSpan);
            return isScalar && !hasValue ? (name, "a single value") : null;
        }

        if (hasChildren) return FindBelow(name, type);
        if (names.IsDocument(name)) return null;
        if (!type.IsAssignableTo(typeof(IEnumerable))) return (name, AnObject);

        // That is how an empty array appears.
        return value == "" ? null : (name, "a JSON array or object");
    }

    private (string Name, string Expected)? FindBelow(string name, Type type)
    {
        if (type.IsAssignableTo(typeof(IEnumerable))) return null;
        var properties = type.GetProperties(BindingFlags.Public | BindingFlags.Instance);

        // A program can bind an array to a list of its options by hand.
        var hasList = properties.Any(property => property.PropertyType.IsGenericType || property.PropertyType.IsArray);
        var isArray = settings.ContainsKey($"{name}:0") || HasChildren($"{name}:0");
        var wrapsOptions = properties.Any(property => settings.ContainsKey($"{name}:0:{GetKey(property)}"));
        if (isArray && properties.Length > 0 && (wrapsOptions || !hasList)) return (name, AnObject);
        return properties.Select(property => FindAt($"{name}:{GetKey(property)}", property.PropertyType))
            .FirstOrDefault(misfit => misfit is not null);
    }

    private static string GetKey(PropertyInfo property) =>
        property.GetCustomAttribute<ConfigurationKeyNameAttribute>()?.Name ?? property.Name;

    private bool HasChildren(string name) => settings.Keys.Any(
        key => key.Length > name.Length && key[name.Length] == ':' && key.StartsWith(name, StringComparison.OrdinalIgnoreCase));
}
