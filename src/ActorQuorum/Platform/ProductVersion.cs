using System.Reflection;

namespace ActorQuorum.Platform;

/// <summary>The version of this ActorQuorum release, read from the assembly.</summary>
internal static class ProductVersion
{
    /// <summary>The version without build metadata, for example 1.2.0.</summary>
    public static string Text { get; } = typeof(ProductVersion).Assembly
        .GetCustomAttribute<AssemblyInformationalVersionAttribute>()?.InformationalVersion.Split('+')[0] ?? "";
}
