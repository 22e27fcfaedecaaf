using System.Text;
using System.Text.Json.Nodes;
using static ActorQuorum.Formats.Generator.Answers.Gateway;

namespace ActorQuorum.Formats.Generator.Answers;

/// <summary>
/// Asks a node questions, and returns them with the answers as text. The stored examples contain this text, so the answer to an existing
/// question must keep its form. To record more, add a question.
/// </summary>
internal static class Transcript
{
    public const string QuestionPrefix = "> ";

    /// <summary>Asks for the current keys of all journals. Their history is not compared, because it lasts only for seconds.</summary>
    public const string JournalKeys = "journal keys";

    /// <summary>Asks for the history of the keys that belong to no journal.</summary>
    public const string OtherHistory = "history without journals";

    public static async Task<string> RecordAsync(Gateway node, IEnumerable<string> questions)
    {
        node.Token = null;
        var text = new StringBuilder();
        foreach (var question in questions)
        {
            text.Append(QuestionPrefix).Append(question).Append('\n');
            foreach (var line in await AskAsync(node, question)) text.Append(line).Append('\n');
        }

        return text.ToString();
    }

    private static async Task<IEnumerable<string>> AskAsync(Gateway node, string question) => question.Split(' ') switch
    {
        ["login", var name, var password] => await OrRefusalAsync(async () =>
        {
            await node.LogInAsync(name, password);
            return ["accepted"];
        }),
        ["get", var key] => await OrRefusalAsync(async () =>
            Items((await node.CallAsync("kv/range", new { key = Encoding.UTF8.GetBytes(key) }))["kvs"]).Select(History.Describe)),
        ["history"] => await History.ReadAsync(node),
        ["history", "without", "journals"] => await History.ReadWithoutJournalsAsync(node),
        ["journal", "keys"] => await History.ReadJournalKeysAsync(node),
        ["cluster"] => [$"id {(await node.CallAsync("maintenance/status"))["header"]!["cluster_id"]}"],
        ["members"] => Sort(Items((await node.CallAsync("cluster/member/list"))["members"]).Select(DescribeMember)),
        ["alarms"] => Sort(
            Items((await node.CallAsync("maintenance/alarm"))["alarms"]).Select(alarm => $"{alarm["alarm"]} on {alarm["memberID"]}")),
        ["leases"] => await DescribeEachAsync(node, "lease/leases", "leases", lease => DescribeLeaseAsync(node, Number(lease["ID"]))),
        ["users"] => await DescribeEachAsync(node, "auth/user/list", "users", user => DescribeUserAsync(node, user.ToString())),
        ["roles"] => await DescribeEachAsync(node, "auth/role/list", "roles", role => DescribeRoleAsync(node, role.ToString())),
        _ => throw new ArgumentException($"There is no question \"{question}\".", nameof(question)),
    };

    private static async Task<IEnumerable<string>> OrRefusalAsync(Func<Task<IEnumerable<string>>> ask)
    {
        try
        {
            return await ask();
        }
        catch (GatewayException e)
        {
            return [$"refused with code {e.Code}"];
        }
    }

    private static async Task<IEnumerable<string>> DescribeEachAsync(
        Gateway node, string route, string field, Func<JsonNode, Task<string>> describe) =>
        Sort(await Task.WhenAll(Items((await node.CallAsync(route))[field]).Select(describe)));

    private static string DescribeMember(JsonNode member) =>
        $"{member["name"]}: id {member["ID"]}, {(member["isLearner"] is null ? "voter" : "learner")}, "
        + $"peer {Join(Items(member["peerURLs"]))}, client {Join(Items(member["clientURLs"]))}";

    private static async Task<string> DescribeLeaseAsync(Gateway node, long id)
    {
        var lease = await node.CallAsync("lease/timetolive", new { ID = id, keys = true });
        return $"{id}: granted for {lease["grantedTTL"]} s, keys {Join(Items(lease["keys"]).Select(History.Show))}";
    }

    private static async Task<string> DescribeUserAsync(Gateway node, string name) =>
        $"{name}: roles {Join(Items((await node.CallAsync("auth/user/get", new { name }))["roles"]))}";

    private static async Task<string> DescribeRoleAsync(Gateway node, string role)
    {
        // The permission that the role root has without a grant is not stored. It is the only one without a key.
        var all = Items((await node.CallAsync("auth/role/get", new { role }))["perm"]);
        var permissions = all.Where(permission => role != "root" || permission["key"] is not null).Select(permission =>
            $"{permission["permType"] ?? "READ"} {History.Show(permission["key"])} to {History.Show(permission["range_end"])}");
        return $"{role}: permissions {Join(permissions)}";
    }

    private static string Join(IEnumerable<object> items) => $"[{string.Join(", ", Sort(items.Select(item => $"{item}")))}]";

    private static IEnumerable<string> Sort(IEnumerable<string> lines) => lines.Order(StringComparer.Ordinal);
}
