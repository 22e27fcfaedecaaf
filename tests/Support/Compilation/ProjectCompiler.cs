using System.Collections.Concurrent;
using System.Reflection;
using System.Xml.Linq;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;

namespace ActorQuorum.Tests.Support;

/// <summary>Compiles a project of this repository in memory. Its builds share the parsed and generated code.</summary>
internal sealed class ProjectCompiler
{
    private static readonly CSharpParseOptions ParseOptions = new(LanguageVersion.Latest);

    private static readonly Lazy<ISourceGenerator[]> Generators = new(LoadGenerators);

    private static readonly ConcurrentDictionary<string, Lazy<ProjectCompiler>> Projects = new();

    /// <summary>The assemblies that can be mutated. Each references the ones before it.</summary>
    private static readonly string[] Layers =
    [
        "ActorQuorum.Core", "ActorQuorum.Abstractions", "ActorQuorum.Client", "ActorQuorum.Hosting", "ActorQuorum", "ActorQuorum.Journals",
    ];

    private readonly string _project;
    private readonly string _name;
    private readonly SortedDictionary<string, SyntaxTree> _trees = new(StringComparer.Ordinal);
    private readonly CSharpCompilation _baseline;
    private readonly GeneratorDriver _generatorDriver;

    private ProjectCompiler(string project)
    {
        (_project, _name) = (project, Path.GetFileName(project));
        foreach (var (path, text) in SourceTree.ReadSources(project))
            _trees.Add(path, CSharpSyntaxTree.ParseText(text, ParseOptions, path));
        _baseline = CSharpCompilation.Create(
            _name,
            _trees.Values,
            GetReferences(_name),
            new(OutputKind.DynamicallyLinkedLibrary, optimizationLevel: OptimizationLevel.Release, allowUnsafe: true,
                nullableContextOptions: NullableContextOptions.Enable));
        _generatorDriver = CSharpGeneratorDriver.Create(Generators.Value, parseOptions: ParseOptions).RunGenerators(_baseline);
    }

    public static ProjectCompiler ForProject(string project) =>
        Projects.GetOrAdd(project, static project => new(() => new ProjectCompiler(project))).Value;

    public string Read(string path) =>
        _trees.GetValueOrDefault(path).ShouldNotBeNull($"{path} does not exist: update the path in the edit").ToString();

    /// <summary>Whether a file has no errors after a mutation.</summary>
    public bool Accepts(string path, string text)
    {
        var tree = CSharpSyntaxTree.ParseText(text, ParseOptions, path);
        var diagnostics = _baseline.ReplaceSyntaxTree(_trees[path], tree).GetSemanticModel(tree).GetDiagnostics();
        return diagnostics.All(diagnostic => diagnostic.Severity != DiagnosticSeverity.Error);
    }

    public (string Name, byte[] Bytes) Compile(IEnumerable<(string Path, string Text)> changedFiles)
    {
        var compilation = _baseline;
        foreach (var (path, text) in changedFiles)
            compilation = compilation.ReplaceSyntaxTree(_trees[path], CSharpSyntaxTree.ParseText(text, ParseOptions, path));
        _generatorDriver.RunGeneratorsAndUpdateCompilation(compilation, out var fullCompilation, out _);
        using var bytes = new MemoryStream();
        var result = fullCompilation.Emit(bytes, manifestResources: GetResources(_project));
        result.Success.ShouldBeTrue(
            string.Join('\n', result.Diagnostics.Where(diagnostic => diagnostic.Severity == DiagnosticSeverity.Error)));
        return (_name, bytes.ToArray());
    }

    /// <summary>All available assemblies except the project and those that depend on it.</summary>
    private static IEnumerable<MetadataReference> GetReferences(string name)
    {
        var paths = ((string)AppContext.GetData("TRUSTED_PLATFORM_ASSEMBLIES")!).Split(Path.PathSeparator);
        foreach (var path in paths)
        {
            var file = Path.GetFileNameWithoutExtension(path);

            // A test's dependency brings these libraries, whose methods .NET now has too.
            if (file is "System.Linq.Async" or "LanguageExt.Core") continue;
            var isInRepository = MutantLoadContext.IsRepositoryAssembly(file);
            var isDependency = Layers.TakeWhile(layer => layer != name).Contains(file);
            if (!isInRepository || isDependency) yield return MetadataReference.CreateFromFile(path);
        }
    }

    /// <summary>The source generators of the SDK. The build copies them next to these tests.</summary>
    private static ISourceGenerator[] LoadGenerators() =>
    [
        .. Directory.EnumerateFiles(Path.Combine(AppContext.BaseDirectory, "generators"), "*Generator.dll")
            .SelectMany(path => GetLoadableTypes(Assembly.LoadFrom(path)))
            .Where(type => type.IsDefined(typeof(GeneratorAttribute), inherit: false))
            .Select(type => ((IIncrementalGenerator)Activator.CreateInstance(type)!).AsSourceGenerator()),
    ];

    /// <summary>Skips types that cannot be loaded because they depend on IDE assemblies.</summary>
    private static IEnumerable<Type> GetLoadableTypes(Assembly assembly)
    {
        try
        {
            return assembly.GetTypes();
        }
        catch (ReflectionTypeLoadException exception)
        {
            return exception.Types.OfType<Type>();
        }
    }

    private static IEnumerable<ResourceDescription> GetResources(string project)
    {
        var folder = Path.Combine(Repository.Root, project);
        var file = XDocument.Load(Path.Combine(folder, $"{Path.GetFileName(project)}.csproj"));
        return file.Descendants("EmbeddedResource").Select(resource => new ResourceDescription(
            resource.Attribute("LogicalName")!.Value,
            () => File.OpenRead(Path.Combine(folder, resource.Attribute("Include")!.Value)),
            isPublic: true));
    }
}
