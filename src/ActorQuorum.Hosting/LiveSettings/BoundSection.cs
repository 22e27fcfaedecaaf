using System.Diagnostics.CodeAnalysis;

namespace ActorQuorum.Hosting.LiveSettings;

/// <summary>Finds the sections of the options that this thread is creating: the outermost ones whose children are listed.</summary>
internal static class BoundSection
{
    [ThreadStatic]
    private static (Type? Type, string? Path) t_current;

    public static bool IsBinding => t_current.Type is not null;

    public static Type Type => t_current.Type ?? typeof(object);

    public static T Bind<T>(Func<T> create)
    {
        var outer = t_current;
        t_current = (typeof(T), Path: null);
        try
        {
            return create();
        }
        finally
        {
            t_current = outer;
        }
    }

    public static bool Is([NotNullWhen(true)] string? listedPath)
    {
        if (!IsBinding || t_current.Path == "") return false;
        if (listedPath?.StartsWith($"{t_current.Path}:", StringComparison.OrdinalIgnoreCase) == true) return false;
        t_current.Path = listedPath ?? "";
        return listedPath is not null;
    }
}
