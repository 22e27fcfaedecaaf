using System.Collections;
using System.ComponentModel;
using System.Diagnostics.CodeAnalysis;
using Microsoft.Extensions.Configuration;

namespace ActorQuorum.Hosting.LiveSettings;

/// <summary>
/// Detects collection items that the configuration binder has silently dropped, for <c>KeepLastValid</c>. The binder swallows any error
/// within an item and omits that item, so this class walks the bound options and compares each collection with its configuration section.
/// </summary>
/// <param name="stored">Knows which settings are stored in the cluster. Only their sections are checked.</param>
/// <param name="merged">The application's configuration from all sources.</param>
[UnconditionalSuppressMessage("Trimming", "IL2026", Justification = OptionsShapeValidator.TrimmingJustification)]
[UnconditionalSuppressMessage("Trimming", "IL2067", Justification = OptionsShapeValidator.TrimmingJustification)]
internal sealed class DroppedItemDetector(OptionsShapeValidator stored, IConfiguration merged)
{
    /// <summary>
    /// Returns the path of a collection that is missing an item, or null. Call this only after
    /// <see cref="OptionsShapeValidator.FindMismatch"/> has found nothing.
    /// </summary>
    /// <param name="name">The path of the section.</param>
    /// <param name="type">The declared type of the value that is bound to the section.</param>
    /// <param name="bound">The value after binding.</param>
    /// <param name="defaultValue">The default value before binding, if it is known.</param>
    public string? Find(string name, Type type, object? bound, object? defaultValue)
    {
        if (!stored.HasStoredChildren(name) || type == typeof(string) || type.IsAssignableTo(typeof(IConfiguration))) return null;
        if (OptionsShapeValidator.FindItemType(type, out var key) is not { } item)
            return bound is null ? null : FindInProperties(name, type, bound, defaultValue);
        var children = (name.Length == 0 ? merged : merged.GetSection(name)).GetChildren().ToList();
        return bound is IDictionary entries
            ? FindInDictionary(name, children, key, item, entries)
            : FindInList(name, children, item, ToList(bound), ToList(defaultValue));
    }

    private static List<object> ToList(object? items) => [.. (items as IEnumerable)?.OfType<object>() ?? []];

    /// <summary>
    /// Whether the item overrides <c>ToString</c>, as records do. Only such items can be recognized as default items, by comparing their
    /// text. Record equality would not work, because it compares nested lists by reference.
    /// </summary>
    private static bool IsRecord(object item) => $"{item}" != $"{item.GetType()}";

    private static bool HasContent(IConfigurationSection item) => !string.IsNullOrEmpty(item.Value) || item.GetChildren().Any();

    private string? FindInProperties(string name, Type type, object bound, object? defaultValue)
    {
        foreach (var property in OptionsShapeValidator.ListProperties(type).Where(property => property.CanRead))
        {
            var inner = OptionsShapeValidator.Join(name, OptionsShapeValidator.GetKey(property));
            if (!stored.HasStoredChildren(inner)) continue;
            var initial = defaultValue is null ? null : property.GetValue(defaultValue);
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
            if (Find(child.Path, item, entries[key], defaultValue: null) is { } found) return found;
        }

        return null;
    }

    private string? FindInList(string name, List<IConfigurationSection> children, Type item, List<object> items, List<object> defaults)
    {
        // Scalar items were already validated individually, and a set may legitimately merge duplicates.
        if (!children.Exists(child => child.GetChildren().Any())) return null;

        // The binder appends to a list's default items unless the application has cleared them, so those items do not count.
        var defaultCount = items.Zip(defaults).TakeWhile(pair => $"{pair.First}" == $"{pair.Second}" && IsRecord(pair.First)).Count();
        var nonEmpty = children.FindAll(HasContent);
        if (items.Count - defaultCount < nonEmpty.Count) return name;

        // With empty children, the bound items cannot be matched to their sections by position.
        if (nonEmpty.Count < children.Count) return null;
        return nonEmpty.Zip(items.TakeLast(nonEmpty.Count)).Where(pair => item.IsInstanceOfType(pair.Second))
            .Select(pair => Find(pair.First.Path, item, pair.Second, defaultValue: null)).FirstOrDefault(found => found is not null);
    }
}
