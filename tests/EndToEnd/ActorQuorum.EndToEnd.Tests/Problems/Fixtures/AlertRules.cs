using System.Text.RegularExpressions;
using ActorQuorum.EndToEnd.Tests.Deployment;

namespace ActorQuorum.EndToEnd.Tests.Problems.Fixtures;

internal static partial class AlertRules
{
    /// <summary>Whether an alert of <c>config/alerts.yml</c> selects the series of this kind while its value is 1.</summary>
    public static bool Selects(string kind) => ConfigFiles.ReadYaml("alerts.yml").Single().Items("groups")
        .SelectMany(group => group.Items("rules"))
        .SelectMany(rule => Selector().Matches(rule.Text("expr")))
        .Any(selector => selector.Groups["isPattern"].Success
            ? Regex.IsMatch(kind, $"^({selector.Groups["value"].Value})$")
            : selector.Groups["value"].Value == kind);

    [GeneratedRegex("""actorquorum_problem\{kind=(?<isPattern>~)?"(?<value>[^"]+)"\}\)? == 1""")]
    private static partial Regex Selector();
}
