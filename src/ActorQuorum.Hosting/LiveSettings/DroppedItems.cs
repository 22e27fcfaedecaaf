using System.Collections;
using System.ComponentModel;
using System.Diagnostics.CodeAnalysis;
using Microsoft.Extensions.Configuration;

namespace ActorQuorum.Hosting.LiveSettings;

/// <summary>Compares bound options with their settings. The binder swallows each error within an item, and leaves that item out.</summary>
[UnconditionalSuppressMessage("Trimming", "IL2026", Justification = OptionsShape.Trimmed)]
[UnconditionalSuppressMessage("Trimming", "IL2067", Justification = OptionsShape.Trimmed)]
internal sealed class DroppedItems(OptionsShape stored, IConfiguration merged)
{
    /// <summary>Returns the name of a collection that lacks an item, or null. Call this only if the settings have no misfit.</summary>
    /// <param name="name">The section.</param>
    /// <param name="type">Its declared type.</param>
    /// <param name="bound">Its value.</param>
    /// <param name="unbound">Its default value, if that is known.</param>
    public string? Find(string name, Type type, object? bound, object? unbound)
    {
        if (!stored.HasStoredChildren(name) || type == typeof(string) || type.IsAssignableTo(typeof(IConfiguration))) return null;
        if (OptionsShape.FindItemType(type, out var key) is not { } item)
            return bound is null ? null : FindInProperties(name, type, bound, unbound);
        var children = (name.Length == 0 ? merged : merged.GetSection(name)).GetChildren().ToList();
        return bound is IDictionary entries
            ? FindInDictionary(name, children, key, item, entries)
            : FindInList(name, children, item, ToList(bound), ToList(unbound));
    }

    private static List<object> ToList(object? items) => [.. (items as IEnumerable)?.OfType<object>() ?? []];

    /// <summary>Such objects are compared by their texts, because equal lists within them would not count as equal.</summary>
    private static bool IsRecord(object item) => $"{item}" != $"{item.GetType()}";

    private static bool HasContent(IConfigurationSection item) => !string.IsNullOrEmpty(item.Value) || item.GetChildren().Any();

    private string? FindInProperties(string name, Type type, object bound, object? unbound)
    {
        foreach (var property in OptionsShape.ListProperties(type).Where(property => property.CanRead))
        {
            var inner = OptionsShape.Join(name, OptionsShape.GetKey(property));
            if (!stored.HasStoredChildren(inner)) continue;
            var initial = unbound is null ? null : property.GetValue(unbound);
            if (Find(inner, property.PropertyType, property.GetValue(bound), initial) is { } found) return found;
        }

        return null;
    }

    private string? FindInDictionary(string name, List<IConfigurationSection> children, Type keyType, Type item, IDictionary entries)
    {
        foreach (var child in children.Where(HasContent))
        {
            var key = TypeDescriptor.GetConverter(keyType).ConvertFromInvariantString(child.Key)!;
            if (!entries.Contains(key)) return name;
            if (Find(child.Path, item, entries[key], unbound: null) is { } found) return found;
        }

        return null;
    }

    private string? FindInList(string name, List<IConfigurationSection> children, Type item, List<object> items, List<object> defaults)
    {
        // Plain values were checked one by one, and a set can merge them.
        if (!children.Exists(child => child.GetChildren().Any())) return null;

        // The binder adds to a default list, unless the program has cleared that.
        var defaultCount = items.Zip(defaults).TakeWhile(pair => $"{pair.First}" == $"{pair.Second}" && IsRecord(pair.First)).Count();
        var filled = children.FindAll(HasContent);
        if (items.Count - defaultCount < filled.Count) return name;
        if (filled.Count < children.Count) return null;
        return filled.Zip(items.TakeLast(filled.Count)).Where(pair => item.IsInstanceOfType(pair.Second))
            .Select(pair => Find(pair.First.Path, item, pair.Second, unbound: null)).FirstOrDefault(found => found is not null);
    }
}
