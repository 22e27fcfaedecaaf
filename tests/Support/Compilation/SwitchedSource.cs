using System.Text;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.CSharp.Syntax;
using Microsoft.CodeAnalysis.Text;

namespace ActorQuorum.Tests.Support;

/// <summary>
/// Merges the mutated versions of a file into one. Each member that a bug mutates gets both bodies, and <see cref="ActiveBug"/> selects one
/// when the member is called.
/// </summary>
internal static class SwitchedSource
{
    /// <summary>Whether the versions differ only in the bodies of their members.</summary>
    public static bool CanMerge(string original, string mutated) => RemoveBodies(original) == RemoveBodies(mutated);

    public static string Merge(string original, IEnumerable<(int Number, string Text)> bugs)
    {
        var versions = bugs.Select(bug => (bug.Number, Bodies: FindBodies(bug.Text))).ToArray();
        return ReplaceBodies(original, (body, index) =>
        {
            var branches = string.Concat(versions.Where(version => version.Bodies[index].ToString() != body.ToString()).Select(version =>
                $"if (global::{typeof(ActiveBug).FullName}.Number == {version.Number}) {ToBlock(version.Bodies[index])} else "));
            if (branches.Length == 0) return original[GetSpan(body).Start..GetSpan(body).End];
            var block = $"{{ {branches}{ToBlock(body)} }}";
            return body.Parent is BasePropertyDeclarationSyntax ? $"{{ get {block} }}" : block;
        });
    }

    private static string RemoveBodies(string text) => ReplaceBodies(text, (_, _) => "{}");

    private static string ReplaceBodies(string text, Func<SyntaxNode, int, string> replace)
    {
        var result = new StringBuilder();
        var position = 0;
        foreach (var (index, body) in FindBodies(text).Index())
        {
            result.Append(text, position, body.SpanStart - position).Append(replace(body, index));
            position = GetSpan(body).End;
        }

        return result.Append(text, position, text.Length - position).ToString();
    }

    private static SyntaxNode[] FindBodies(string text) =>
    [
        .. CSharpSyntaxTree.ParseText(text).GetRoot().DescendantNodes().Where(node =>
            node is BlockSyntax or ArrowExpressionClauseSyntax
            && node.Parent is BaseMethodDeclarationSyntax or BasePropertyDeclarationSyntax or AccessorDeclarationSyntax),
    ];

    /// <summary>Includes the semicolon after an expression body.</summary>
    private static TextSpan GetSpan(SyntaxNode body) => TextSpan.FromBounds(body.SpanStart, body.Parent!.Span.End);

    private static string ToBlock(SyntaxNode body) => body switch
    {
        ArrowExpressionClauseSyntax { Expression: var value } when value is ThrowExpressionSyntax || IsVoid(body.Parent!) =>
            $"{{ {value}; }}",
        ArrowExpressionClauseSyntax { Expression: var value } => $"{{ return {value}; }}",
        _ => body.ToString(),
    };

    private static bool IsVoid(SyntaxNode member) => member switch
    {
        MethodDeclarationSyntax method when method.Modifiers.Any(SyntaxKind.AsyncKeyword) => method.ReturnType is not GenericNameSyntax,
        MethodDeclarationSyntax method => method.ReturnType.ToString() == "void",
        AccessorDeclarationSyntax accessor => !accessor.IsKind(SyntaxKind.GetAccessorDeclaration),
        _ => member is ConstructorDeclarationSyntax,
    };
}
