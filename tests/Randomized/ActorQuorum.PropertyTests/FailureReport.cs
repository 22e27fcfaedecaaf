using System.Diagnostics;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.CSharp.Syntax;

namespace ActorQuorum.PropertyTests;

/// <summary>Describes a failed run: its seed, the violated property, the failed assertion with its values, and how to replay it.</summary>
internal static class FailureReport
{
    public static string Create(SeededRun search, Exception error)
    {
        var cause = error.GetBaseException();
        return $"""
            FAILED {search.Name}
            property: {search.Property.Replace('_', ' ')}
            replay:   dotnet run --project tests/Randomized/ActorQuorum.PropertyTests -- {search.ReplayArguments}
            at:       {QuoteFailedStatement(cause) ?? "(no test source in the stack trace)"}
            {error}

            """;
    }

    /// <summary>Finds the innermost test code in the stack trace, so that even a bare assertion says what it has compared.</summary>
    private static string? QuoteFailedStatement(Exception error)
    {
        foreach (var frame in new StackTrace(error, fNeedFileInfo: true).GetFrames())
        {
            var file = frame.GetFileName()?.Replace('\\', '/') ?? "";
            var start = file.LastIndexOf("/tests/", StringComparison.Ordinal);
            var type = frame.GetMethod()?.DeclaringType;
            if (start < 0 || type == typeof(Check) || type == typeof(Check.Invariants)) continue;
            var (path, line) = (file[(start + 1)..], frame.GetFileLineNumber());

            // CI builds map the repository's root to "/_/".
            if (file.StartsWith("/_/", StringComparison.Ordinal)) file = Path.Combine(Repository.Root, path);
            if (!File.Exists(file)) continue;
            var statement = CSharpSyntaxTree.ParseText(File.ReadAllText(file)).GetRoot().DescendantNodes().FirstOrDefault(node =>
                node is ExpressionStatementSyntax or LocalDeclarationStatementSyntax or ArrowExpressionClauseSyntax
                && node.GetLocation().GetLineSpan().StartLinePosition.Line + 1 == line);
            return $"{path}:{line}: {statement?.WithoutTrivia().NormalizeWhitespace(eol: " ")}";
        }

        return null;
    }
}
