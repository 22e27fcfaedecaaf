using System.Reflection;
using System.Runtime.Loader;

namespace ActorQuorum.Mutants.Tests.Compilation;

/// <summary>
/// Loads a separate copy of this repository's assemblies, one of which contains a bug. The context is never unloaded, because
/// unloading one context while others are in use sometimes crashes the runtime.
/// </summary>
internal sealed class MutantLoadContext(string mutatedName, byte[] mutatedImage) : AssemblyLoadContext(isCollectible: false)
{
    public static bool IsRepositoryAssembly(string assembly) =>
        assembly == "ActorQuorum" || assembly.StartsWith("ActorQuorum.", StringComparison.Ordinal);

    protected override Assembly? Load(AssemblyName assemblyName)
    {
        if (assemblyName.Name == mutatedName)
        {
            using var bytes = new MemoryStream(mutatedImage);
            return LoadFromStream(bytes);
        }

        if (!IsRepositoryAssembly(assemblyName.Name!)) return null;
        return LoadFromAssemblyPath(Path.Combine(AppContext.BaseDirectory, $"{assemblyName.Name}.dll"));
    }
}
