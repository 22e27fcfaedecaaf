using System.Reflection;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.Emit;

namespace ActorQuorum.Docs.Tests;

/// <summary>Compiles and runs an xUnit test that a page shows.</summary>
internal static class ExampleTest
{
    /// <summary>Runs the only test in the given source files, and lets its failure through.</summary>
    public static void Run(params string[] files)
    {
        var test = Compile(files).GetTypes().SelectMany(type => type.GetMethods())
            .Single(method => method.IsDefined(typeof(FactAttribute)));
        test.CreateDelegate<Action>(Activator.CreateInstance(test.DeclaringType!))();
    }

    /// <summary>Only the first file may have top-level statements. Stack traces show the lines that <c>#line</c> directives give.</summary>
    public static Assembly Compile(params string[] files)
    {
        // Akka finds the type of a remote message by its assembly's name, so two versions of an example must not share that name.
        var program = Snippet.Compile(files[0], typeof(ExampleTest).Assembly).WithAssemblyName($"Example{Guid.NewGuid():N}");
        var options = (CSharpParseOptions)program.SyntaxTrees.First().Options;
        using var compiled = new MemoryStream();
        using var symbols = new MemoryStream();
        program.AddSyntaxTrees(files[1..].Select(file => CSharpSyntaxTree.ParseText(file, options)))
            .Emit(compiled, symbols, options: new EmitOptions(debugInformationFormat: DebugInformationFormat.PortablePdb))
            .Diagnostics.Where(problem => problem.Severity == DiagnosticSeverity.Error).ShouldBeEmpty();
        return Assembly.Load(compiled.ToArray(), symbols.ToArray());
    }
}
