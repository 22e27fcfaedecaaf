using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.CSharp.Syntax;

namespace ActorQuorum.PropertyTests;

/// <summary>Selects the correctness-critical source files, which the coverage gate and mutation testing measure.</summary>
internal static class MeasuredCode
{
    private static readonly (string Area, string Folder)[] s_folders =
    [
        ("core", "src/ActorQuorum.Core/Raft"),
        ("log", "src/ActorQuorum/Storage/Wal"),
        ("leases", "src/ActorQuorum/BackgroundTasks/Leases"),
        ("leases", "src/ActorQuorum/StateMachine/Leases"),
        ("journal", "src/ActorQuorum/StateMachine/Journal"),
        ("journal", "src/Client/ActorQuorum.Abstractions/JournalFormats"),
        ("journal", "src/Integrations/ActorQuorum.Journals"),
        ("state", "src/ActorQuorum/StateMachine"),
        ("requests", "src/ActorQuorum/Requests"),
        ("requests", "src/ActorQuorum/Actors/Routing"),
        ("session", "src/Client/ActorQuorum.Client/Sessions"),
        ("locks", "src/Client/ActorQuorum.Abstractions/Locks"),
    ];

    /// <summary>The paths in the repository, with their areas. The first matching folder counts.</summary>
    public static SortedDictionary<string, string> Files { get; } = FindFiles();

    public static IEnumerable<string> Projects => Files.Keys.Select(Repository.FindProjectOf).Distinct();

    public static string ToRelative(string path) => Path.GetRelativePath(Repository.Root, path).Replace('\\', '/');

    public static SyntaxNode Parse(string path) =>
        CSharpSyntaxTree.ParseText(File.ReadAllText(Path.Combine(Repository.Root, path)).ReplaceLineEndings("\n"), path: path).GetRoot();

    /// <summary>Whether this is an assertion, or the check of an argument. Correct callers never make those fail.</summary>
    public static bool IsCheck(SyntaxNode node) => node switch
    {
        InvocationExpressionSyntax call => IsCheckName($"{call.Expression}"),
        IfStatementSyntax { Else: null } test =>
            (test.Statement is BlockSyntax { Statements: [var only] } ? only : test.Statement) is ThrowStatementSyntax thrown
            && IsMisuse(thrown.Expression),
        ConditionalExpressionSyntax choice => choice.ChildNodes().OfType<ThrowExpressionSyntax>().Any(next => IsMisuse(next.Expression)),
        _ => false,
    };

    private static bool IsMisuse(ExpressionSyntax? thrown) =>
        thrown is ObjectCreationExpressionSyntax error && IsCheckName($"{error.Type}");

    private static bool IsCheckName(string name) =>
        name.StartsWith("Invariant", StringComparison.Ordinal) || name.StartsWith("Argument", StringComparison.Ordinal);

    private static SortedDictionary<string, string> FindFiles()
    {
        SortedDictionary<string, string> files = new(StringComparer.Ordinal);
        foreach (var (area, folder) in s_folders)
        {
            var paths = Directory.EnumerateFiles(Path.Combine(Repository.Root, folder), "*.cs", SearchOption.AllDirectories);
            foreach (var path in paths.Select(ToRelative).Where(path => !path.Split('/').Contains("obj"))) files.TryAdd(path, area);
        }

        files.Add("src/ActorQuorum/Actors/NodeActor.cs", "requests");
        return files;
    }
}
