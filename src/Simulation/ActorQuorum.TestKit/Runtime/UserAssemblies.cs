using System.Collections.Concurrent;
using System.Diagnostics;
using System.Diagnostics.CodeAnalysis;
using System.Reflection;

namespace ActorQuorum.TestKit.Runtime;

internal enum AssemblyOrigin
{
    /// <summary>.NET, Akka.NET, ActorQuorum, or a test framework.</summary>
    Platform,

    /// <summary>Any other package that the application uses, such as Polly.</summary>
    Package,

    /// <summary>The application or its tests.</summary>
    Application,
}

/// <summary>
/// Distinguishes the user's own assemblies from libraries by heuristics, so that the simulator's failure reports point to the user's source
/// lines and static fields.
/// </summary>
internal static class UserAssemblies
{
    private static readonly ConcurrentDictionary<Assembly, (AssemblyOrigin Origin, bool IsOptimized)> s_known = [];
    private static readonly string[] s_platform = ["System", "Microsoft", "Akka", "ActorQuorum", "Grpc", "Google"];
    private static readonly string[] s_assertions = ["xunit", "nunit", "MSTest", "Shouldly", "FluentAssertions"];

    public static AssemblyOrigin GetOrigin(Type type) => s_known.GetOrAdd(type.Assembly, Inspect).Origin;

    public static bool IsApplication(Type type) => GetOrigin(type) == AssemblyOrigin.Application;

    public static bool IsOptimized(Type type) => s_known.GetOrAdd(type.Assembly, Inspect).IsOptimized;

    [UnconditionalSuppressMessage("SingleFile", "IL3000", Justification = "The method handles the empty location of a bundled assembly.")]
    private static (AssemblyOrigin, bool) Inspect(Assembly assembly)
    {
        var isOptimized = assembly.GetCustomAttribute<DebuggableAttribute>()?.IsJITOptimizerDisabled != true;
        var name = assembly.GetName().Name!;
        var words = name.Split('.');
        if (words[^1].EndsWith("Tests", StringComparison.Ordinal)) return (AssemblyOrigin.Application, isOptimized);

        // A project's company attribute defaults to its assembly name, while published packages set their own. This tells a user's project
        // named Akka.Shop from a real Akka package.
        var isPublished = assembly.GetCustomAttribute<AssemblyCompanyAttribute>()?.Company != name;
        if ((isPublished && s_platform.Contains(words[0])) || s_assertions.Contains(words[0]))
            return (AssemblyOrigin.Platform, isOptimized);

        // The assembly is the user's if it is a debug build, has no file of its own, or has a .pdb file beside it. A build copies the
        // symbols of projects to its output, but not those of packages.
        var isBuiltHere = !isOptimized || assembly.Location.Length == 0 || File.Exists(Path.ChangeExtension(assembly.Location, "pdb"));
        return (isBuiltHere ? AssemblyOrigin.Application : AssemblyOrigin.Package, isOptimized);
    }
}
