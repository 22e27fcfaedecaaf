using System.Reflection;
using System.Runtime.Loader;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;

namespace ActorQuorum.PropertyTests.Releases;

/// <summary>Loads the libraries of the last release beside today's.</summary>
internal sealed class ReleasedCode(string folder) : AssemblyLoadContext
{
    private const string Source = "tests/Randomized/ActorQuorum.PropertyTests/Releases/ComparedStore.cs";

    /// <summary>The release shows its internal types to an assembly with this name.</summary>
    private const string Friend = "ActorQuorum.Tests";

    private static readonly string[] s_libraries = ["ActorQuorum", "ActorQuorum.Abstractions", "ActorQuorum.Core"];
    private static readonly Lazy<Type> s_store =
        new(() => new ReleasedCode(Path.GetDirectoryName(Release.Last.BuildAsync().GetAwaiter().GetResult())!).Compile());

    /// <inheritdoc cref="ComparedStore.Create"/>
    public static Func<string, long, byte[], string> CreateStore() =>
        (Func<string, long, byte[], string>)s_store.Value.GetMethod(nameof(ComparedStore.Create))!.Invoke(null, null)!;

    protected override Assembly? Load(AssemblyName assemblyName) =>
        Path.Combine(folder, $"{assemblyName.Name}.dll") is var path && File.Exists(path) ? LoadFromAssemblyPath(path) : null;

    /// <summary>Types move between namespaces, so the file gets all those of the release in place of its own list.</summary>
    private Type Compile()
    {
        var libraries = Array.ConvertAll(s_libraries, name => LoadFromAssemblyName(new(name)));
        var usings = libraries.SelectMany(library => library.GetTypes()).Where(type => !type.IsDefined(typeof(ObsoleteAttribute)))
            .Select(type => type.Namespace).OfType<string>()
            .Concat(["System", "System.Collections.Generic"]).Distinct().Select(name => $"using {name};");
        var body = File.ReadLines(Path.Combine(Repository.Root, Source)).SkipWhile(line => line.Length > 0);
        var runtime = ((string)AppContext.GetData("TRUSTED_PLATFORM_ASSEMBLIES")!).Split(Path.PathSeparator)
            .Where(path => Path.GetFileName(path).StartsWith("System.", StringComparison.Ordinal) && File.Exists(path));
        var references = runtime.Concat(libraries.Select(library => library.Location));
        using var compiled = new MemoryStream();
        var result = CSharpCompilation.Create(
            Friend, [CSharpSyntaxTree.ParseText(string.Join('\n', usings.Concat(body)))],
            references.Select(path => MetadataReference.CreateFromFile(path)), new(OutputKind.DynamicallyLinkedLibrary)).Emit(compiled);
        result.Diagnostics.Where(diagnostic => diagnostic.Severity == DiagnosticSeverity.Error).ShouldBeEmpty();
        compiled.Position = 0;
        return LoadFromStream(compiled).GetType(typeof(ComparedStore).FullName!)!;
    }
}
