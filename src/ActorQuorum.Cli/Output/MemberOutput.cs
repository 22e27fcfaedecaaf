using ActorQuorum.Cli.Invocation;
using ActorQuorum.Etcd;

namespace ActorQuorum.Cli.Output;

/// <summary>Prints a list of cluster members in the chosen output format, for <c>aq members</c> and <c>aq member</c>.</summary>
internal static class MemberOutput
{
    public static void Print(IEnumerable<Member> members, OutputFormat format)
    {
        Member[] sorted = [.. members.OrderBy(member => member.Name, StringComparer.Ordinal).ThenBy(member => member.ID)];
        if (format == OutputFormat.Json) PrintJson(sorted);
        else if (format == OutputFormat.Table) PrintTable(sorted);
        else foreach (var member in sorted) TerminalText.WriteLine(Line(member));
    }

    /// <summary>Returns a line like <c>etcdctl member list</c>. An empty name means that the member has never started.</summary>
    private static string Line(Member member) =>
        $"{Show.Id(member.ID)}, {(member.Name.Length > 0 ? "started" : "unstarted")}, {member.Name}, "
        + $"{Urls(member.PeerURLs)}, {Urls(member.ClientURLs)}, "
        + (member.IsLearner ? "true" : "false");

    private static void PrintTable(Member[] members) => Tables.Print(
        ["id", "name", "peers", "clients", "voter"], members,
        member => [Show.Id(member.ID), member.Name, Urls(member.PeerURLs), Urls(member.ClientURLs), member.IsLearner ? "no" : "yes"]);

    private static void PrintJson(Member[] members) => JsonOutput.Print(members, member => new()
    {
        ["id"] = Show.Id(member.ID),
        ["name"] = member.Name,
        ["peers"] = member.PeerURLs.ToJson(),
        ["clients"] = member.ClientURLs.ToJson(),
        ["voter"] = !member.IsLearner,
    });

    private static string Urls(IEnumerable<string> urls) => string.Join(',', urls);
}
