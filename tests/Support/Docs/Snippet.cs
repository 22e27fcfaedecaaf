using System.Collections.Concurrent;
using System.Reflection;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.CSharp.Syntax;

namespace ActorQuorum.Tests.Support;

internal static class Snippet
{
    /// <summary>The implicit usings of a new console project.</summary>
    private const string ImplicitUsings = """
        global using System; global using System.IO; global using System.Linq; global using System.Collections.Generic;
        global using System.Net.Http; global using System.Threading; global using System.Threading.Tasks;
        """;

    /// <summary>The additional implicit usings of a new web project.</summary>
    private const string WebUsings = """
        global using Microsoft.AspNetCore.Builder; global using Microsoft.AspNetCore.Hosting; global using Microsoft.AspNetCore.Http;
        global using Microsoft.Extensions.Configuration; global using Microsoft.Extensions.DependencyInjection;
        global using Microsoft.Extensions.Hosting; global using Microsoft.Extensions.Logging;
        """;

    private static readonly ConcurrentDictionary<Assembly, MetadataReference[]> s_references = [];

    /// <summary>Compiles a C# snippet as a program if it has top-level statements, and otherwise as a library.</summary>
    /// <param name="code">The snippet.</param>
    /// <param name="tests">The snippet can use the libraries that this test assembly references.</param>
    public static CSharpCompilation Compile(string code, Assembly tests)
    {
        var usings = code.Contains("WebApplication.", StringComparison.Ordinal) ? ImplicitUsings + WebUsings : ImplicitUsings;
        var program = CSharpSyntaxTree.ParseText(code);
        var isProgram = program.GetRoot().ChildNodes().OfType<GlobalStatementSyntax>().Any();
        var options = new CSharpCompilationOptions(
            isProgram ? OutputKind.ConsoleApplication : OutputKind.DynamicallyLinkedLibrary,
            nullableContextOptions: NullableContextOptions.Enable);
        var references = s_references.GetOrAdd(tests, FindReferences);
        return CSharpCompilation.Create("Snippet", [CSharpSyntaxTree.ParseText(usings), program], references, options);
    }

    /// <summary>Leaves out the libraries of other test projects that share the process.</summary>
    private static MetadataReference[] FindReferences(Assembly tests)
    {
        var dependencies = File.ReadAllText(Path.ChangeExtension(tests.Location, "deps.json")).Split('"', '/').ToHashSet();
        return
        [
            .. from path in ((string)AppContext.GetData("TRUSTED_PLATFORM_ASSEMBLIES")!).Split(Path.PathSeparator)
               let isFramework = !path.StartsWith(AppContext.BaseDirectory, StringComparison.Ordinal)
               where isFramework || dependencies.Contains(Path.GetFileName(path))
               select MetadataReference.CreateFromFile(path),
        ];
    }
}
