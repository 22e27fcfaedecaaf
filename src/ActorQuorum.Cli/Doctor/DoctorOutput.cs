using System.Text.Json.Nodes;
using ActorQuorum.Cli.Invocation;
using ActorQuorum.Cli.Output;

namespace ActorQuorum.Cli.Doctor;

/// <summary>
/// Prints the results of <c>aq doctor</c>: one row per check, followed by each problem with its advice; or the same as JSON.
/// </summary>
internal static class DoctorOutput
{
    public static void Print(IReadOnlyList<Check> checks, OutputFormat format)
    {
        if (format == OutputFormat.Json)
        {
            JsonOutput.Print(checks, ToJson);
            return;
        }

        if (format == OutputFormat.Table)
        {
            var table = Tables.Create("result", "check", "details");
            table.Columns[^1].NoWrap = false;
            foreach (var check in checks) table.AddRow(check.Result, check.Title, Tables.Escape(GetDetails(check)));
            Tables.Print(table);
        }
        else
        {
            foreach (var check in checks) TerminalText.WriteLine($"{check.Result,-8} {check.Title,-15} {GetDetails(check)}");
        }

        foreach (var check in checks)
            foreach (var finding in check.Findings)
                Console.WriteLine($"\n{check.Title}: {TerminalText.Escape(finding.Problem)}\n  {TerminalText.Escape(finding.Advice)}");
    }

    private static string GetDetails(Check check)
    {
        var facts = string.Join(", ", check.Facts);
        if (check.Unchecked.Count == 0) return facts;
        return $"{facts}{(facts.Length > 0 ? "; " : "")}not checked: {string.Join(", ", check.Unchecked)}";
    }

    private static JsonObject ToJson(Check check)
    {
        var json = new JsonObject { ["check"] = check.Name };
        if (check.Cluster is { } cluster) json["cluster"] = cluster;
        json["result"] = check.Result;
        json["facts"] = check.Facts.ToJson();
        json["not_checked"] = check.Unchecked.ToJson();
        json["findings"] = check.Findings.ToJson(finding => new JsonObject { ["problem"] = finding.Problem, ["advice"] = finding.Advice });
        return json;
    }
}
