using System.Text.RegularExpressions;
using ActorQuorum.EndToEnd.Tests.Harness;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;

namespace ActorQuorum.EndToEnd.Tests.Docs;

/// <summary>
/// Turns the code blocks of a page into the input of <c>run-page.sh</c>: a file for each block, such as <c>hocon-1</c>; the file
/// <c>steps</c>, with a shell line for each command and program; and <c>expected-N</c>, with patterns for the output of step N.
/// </summary>
internal sealed partial class PageSteps(ScratchFolder folder)
{
    private readonly List<string> _steps = [];
    private readonly Dictionary<string, int> _counts = [];

    /// <param name="run">The name of a page, or of one of its parts (<see cref="CodeBlock.Run"/>).</param>
    /// <param name="folder">The folder that receives the files.</param>
    public static void Write(string run, ScratchFolder folder)
    {
        var steps = new PageSteps(folder);

        // A snippet that is copied from a test runs as part of that test.
        foreach (var block in new Page(run.Split('#')[0]).Blocks.Where(block => block.Run == run && block.Source.Length == 0))
            steps.Add(block);
        File.WriteAllLines(Path.Combine(folder.Path, "steps"), steps._steps);
    }

    /// <summary>Converts a line of output to a pattern for <c>grep -P</c>, in which numbers, spaces and "…" are wildcards.</summary>
    private static string ToPattern(string line) => string.Concat(Wildcard().Split(line.Trim()).Select(part => part.Trim() switch
    {
        "" => part.Length > 0 ? @"\s+" : "",
        "…" => ".*",
        [>= '0' and <= '9', ..] => @"\d+",
        _ => Regex.Escape(part),
    }));

    [GeneratedRegex(@"(\s*…\s*|\s+|[0-9]+)")]
    private static partial Regex Wildcard();

    private void Add(CodeBlock block)
    {
        _counts[block.Language] = _counts.GetValueOrDefault(block.Language) + 1;
        var name = $"{block.Language}-{_counts[block.Language]}";
        var file = folder.Write(name, block.Text);
        if (block.Language == "csharp"
            && Snippet.Compile(block.Text, typeof(PageSteps).Assembly) is { Options.OutputKind: OutputKind.ConsoleApplication } program)
        {
            var compiled = program.WithAssemblyName(name).Emit($"{file}.dll");
            compiled.Success.ShouldBeTrue($"{block.Place} does not compile: {string.Join('\n', compiled.Diagnostics)}");
            File.Copy(Path.ChangeExtension(CliProcess.Library, "runtimeconfig.json"), $"{file}.runtimeconfig.json");
            _steps.Add($"dotnet {name}.dll");
        }
        else if (block.IsCheckedOutput)
        {
            AddCheckedOutput(block);
        }
        else if (!block.Text.StartsWith("#!", StringComparison.Ordinal))
        {
            _steps.AddRange(block.Commands);
        }
    }

    private void AddCheckedOutput(CodeBlock block)
    {
        foreach (var line in block.Lines.Where(line => line.Trim().Length > 0))
        {
            if (block.Language == "console" && line.StartsWith("$ ", StringComparison.Ordinal))
            {
                _steps.Add(line[2..]);
                continue;
            }

            _steps.ShouldNotBeEmpty($"{block.Place} shows output, but no command or program comes before it");
            File.AppendAllLines(Path.Combine(folder.Path, $"expected-{_steps.Count}"), [ToPattern(line)]);
        }
    }
}
