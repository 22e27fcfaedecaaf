using System.Collections;
using System.Diagnostics.CodeAnalysis;

namespace ActorQuorum.Hosting.LiveSettings;

/// <summary>Finds the section of the options that this thread is creating. It is the first one whose children are listed.</summary>
internal static class BoundSection
{
    [ThreadStatic]
    private static (Type? Options, string? Path) t_current;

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

    public static bool Is([NotNullWhen(true)] string? listedPath) =>
        t_current.Options is not null && (t_current.Path ??= listedPath ?? "") == listedPath;
}
