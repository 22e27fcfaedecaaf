using System.Reflection;
using System.Runtime.Loader;

namespace ActorQuorum.Tests.Support;

/// <summary>
/// Loads a separate copy of this repository's assemblies, some of which contain bugs. The context is never unloaded, because
/// unloading one context while others are in use sometimes crashes the runtime.
/// </summary>
internal sealed class MutantLoadContext((string Name, byte[] Bytes)[] mutated) : AssemblyLoadContext(isCollectible: false)
{
    /// <summary>Excludes these tests, because all contexts share <see cref="ActiveBug"/>.</summary>
    public static bool IsRepositoryAssembly(string assembly) =>
        assembly.Split('.') is ["ActorQuorum", ..] and not [.., "Tests"];

    protected override Assembly? Load(AssemblyName assemblyName)
    {
        if (Array.Find(mutated, assembly => assembly.Name == assemblyName.Name).Bytes is { } image)
        {
            using var bytes = new MemoryStream(image);
            return LoadFromStream(bytes);
        }

        if (!IsRepositoryAssembly(assemblyName.Name!)) return null;
        return LoadFromAssemblyPath(Path.Combine(AppContext.BaseDirectory, $"{assemblyName.Name}.dll"));
    }
}
