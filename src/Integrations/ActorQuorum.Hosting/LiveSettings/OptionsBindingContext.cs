using System.Collections;
using System.Diagnostics.CodeAnalysis;

namespace ActorQuorum.Hosting.LiveSettings;

/// <summary>
/// Detects which configuration section the current thread is binding options to, so that <c>QuorumConfigurationProvider</c> can
/// reject a section of the wrong shape. The options API does not expose the section, but binding begins by listing its child keys, so the
/// first path that is listed during <see cref="Bind"/> is taken to be that section.
/// </summary>
internal static class OptionsBindingContext
{
    [ThreadStatic]
    private static (Type? Options, string? Path) t_current;

    /// <summary>Whether the options type that is being bound is itself a collection.</summary>
    public static bool IsCollection => typeof(IEnumerable).IsAssignableFrom(t_current.Options);

    public static T Bind<T>(Func<T> create)
    {
        var outer = t_current;
        t_current = (Options: typeof(T), Path: null);
        try
        {
            return create();
        }
        finally
        {
            t_current = outer;
        }
    }

    /// <summary>
    /// Whether <paramref name="listedPath"/> is the section that is being bound. The first call during a binding records its path as that
    /// section.
    /// </summary>
    public static bool IsBoundSection([NotNullWhen(true)] string? listedPath) =>
        t_current.Options is not null && (t_current.Path ??= listedPath ?? "") == listedPath;
}
