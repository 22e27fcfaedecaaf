using System.Collections;

namespace ActorQuorum.Hosting.LiveSettings;

/// <summary>
/// Detects which configuration section the current thread is binding options to, so that <c>QuorumConfigurationProvider</c> can
/// reject a section of the wrong shape.
/// </summary>
/// <remarks>
/// The options API does not expose the section, so it is inferred from the first accesses during <see cref="Bind"/>. The binder that uses
/// reflection begins by listing the section's child keys. The generated binder first reads the section's own value, and if there is one, it
/// continues with the section's properties without listing them. A read that no access to a child follows is a single setting that the
/// application reads itself.
/// </remarks>
internal static class OptionsBindingContext
{
    [ThreadStatic]
    private static (Type? Options, string? LastRead, string? Section) t_current;

    /// <summary>The options type that is being bound, or null.</summary>
    public static Type? Options => t_current.Options;

    /// <summary>Whether the options type that is being bound is itself a collection.</summary>
    public static bool IsCollection => typeof(IEnumerable).IsAssignableFrom(t_current.Options);

    public static T Bind<T>(Func<T> create)
    {
        var outer = t_current;
        t_current = (Options: typeof(T), LastRead: null, Section: null);
        try
        {
            return create();
        }
        finally
        {
            t_current = outer;
        }
    }

    /// <summary>Records that a path is read, or that its child keys are listed.</summary>
    /// <returns>The section that is being bound, if it is known and the path is that section or lies within it. Otherwise null.</returns>
    public static string? Observe(string path, bool isListing)
    {
        if (t_current.Options is null) return null;
        if (t_current.Section is null)
        {
            if (t_current.LastRead is { } parent && IsWithin(path, parent)) t_current.Section = parent;
            else if (isListing) t_current.Section = path;
            else t_current.LastRead = path;
        }

        return t_current.Section is { } section && (path == section || IsWithin(path, section)) ? section : null;
    }

    private static bool IsWithin(string path, string section) =>
        section.Length == 0 || path.StartsWith($"{section}:", StringComparison.OrdinalIgnoreCase);
}
