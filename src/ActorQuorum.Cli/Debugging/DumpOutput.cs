using System.Text.Json.Nodes;
using ActorQuorum.Cli.Invocation;
using ActorQuorum.Cli.Output;
using ActorQuorum.Server.Debug.Wire;

namespace ActorQuorum.Cli.Debugging;

/// <summary>
/// Prints the internal state of nodes for <c>aq debug</c>: as tables, as one line per field, or as one JSON object per node.
/// </summary>
internal static class DumpOutput
{
    public static void Print(MemberDump[] dumps, OutputFormat format)
    {
        switch (format)
        {
            case OutputFormat.Json: JsonOutput.Print(dumps, ToJson); break;
            case OutputFormat.Table: PrintTables(dumps); break;
            default: PrintLines(dumps); break;
        }
    }

    private static void PrintTables(MemberDump[] dumps)
    {
        var responding = dumps.Where(dump => dump.Dump is not null).ToArray();
        if (responding.Length > 0) Tables.Print(NodeTable(responding));
        foreach (var leader in responding.Where(dump => dump.Dump!.Followers.Count > 0))
        {
            TerminalText.WriteLine($"{leader.Name} reports this about its followers:");
            Tables.Print(FollowerTable(leader.Dump!));
        }

        if (dumps.Length == 1) return;
        foreach (var failure in dumps.Where(dump => dump.Dump is null))
            TerminalText.WriteLine($"{failure.Name} at {failure.Address}: {failure.Reason}");
    }

    private static TextTable NodeTable(MemberDump[] responding)
    {
        var table = Tables.Create(["", .. responding.Select(dump => Tables.Escape(dump.Name))]);
        table.AddRow(["endpoint", .. responding.Select(dump => Tables.Escape(dump.Address))]);
        var fields = responding.Select(dump => DumpFields.GetFields(dump.Dump!).ToArray()).ToArray();
        var names = fields.SelectMany(nodeFields => nodeFields.Select(field => field.Name)).Distinct();

        // The fields about other members come last and are sorted, because they differ between nodes.
        foreach (var name in names.OrderBy(each => DumpFields.IsPeer(each) ? each : "", StringComparer.Ordinal))
            table.AddRow(
            [
                Tables.Escape(name),
                .. fields.Select(nodeFields => Cell(name, nodeFields.FirstOrDefault(field => field.Name == name).Value ?? "")),
            ]);
        return table;
    }

    private static string Cell(string name, string value) => (name, value) switch
    {
        ("role", "leader") => "[green bold]leader[/]",
        ("may vote", "no") => "[yellow]no[/]",
        (_, "not connected") => "[red]not connected[/]",
        _ => Tables.Escape(value),
    };

    private static TextTable FollowerTable(DumpResponse leader)
    {
        var rows = leader.Followers
            .Select(follower => (follower.Name, Fields: DumpFields.GetFields(follower, leader.LastIndex).ToArray()))
            .ToArray();
        var table = Tables.Create(["follower", .. rows[0].Fields.Select(field => field.Name)]);
        foreach (var (name, fields) in rows) table.AddRow([Tables.Escape(name), .. fields.Select(field => Cell(field.Name, field.Value))]);
        return table;
    }

    /// <summary>Prints one line per field with its full path, such as <c>n1.follower.n2.match: 7</c>.</summary>
    private static void PrintLines(MemberDump[] dumps)
    {
        foreach (var dump in dumps)
        {
            TerminalText.WriteLine($"{dump.Name}.endpoint: {dump.Address}");
            if (dump.Dump is not { } response)
            {
                TerminalText.WriteLine($"{dump.Name}.error: {dump.Reason}");
                continue;
            }

            foreach (var (name, value) in DumpFields.GetFields(response)) TerminalText.WriteLine($"{dump.Name}.{Hyphenate(name)}: {value}");
            foreach (var follower in response.Followers)
            {
                foreach (var (name, value) in DumpFields.GetFields(follower, response.LastIndex))
                    TerminalText.WriteLine($"{dump.Name}.follower.{follower.Name}.{Hyphenate(name)}: {value}");
            }
        }
    }

    private static string Hyphenate(string name) => name.Replace(' ', '-');

    private static JsonObject ToJson(MemberDump member)
    {
        if (member.Dump is not { } dump) return new() { ["name"] = member.Name, ["endpoint"] = member.Address, ["error"] = member.Reason };
        return new()
        {
            ["name"] = member.Name,
            ["endpoint"] = member.Address,
            ["id"] = Show.Id(dump.Header.MemberId),
            ["cluster"] = Show.Id(dump.Header.ClusterId),
            ["role"] = dump.Role,
            ["term"] = dump.Term,
            ["vote"] = dump.VoteName,
            ["leader"] = dump.LeaderName,
            ["may_vote"] = dump.Proven,
            ["log"] = new JsonObject
            {
                ["first"] = dump.FirstIndex,
                ["last"] = dump.LastIndex,
                ["last_term"] = dump.LastTerm,
                ["durable"] = dump.DurableIndex,
                ["commit"] = dump.CommitIndex,
                ["applied"] = dump.AppliedIndex,
                ["size_bytes"] = dump.LogSizeBytes,
            },
            ["revision"] = dump.Header.Revision,
            ["followers"] = dump.Followers.ToJson(ToJson),
            ["peers"] = dump.Peers.ToJson(peer => new JsonObject
            {
                ["name"] = peer.Name,
                ["connected"] = peer.Connected,
                ["queued_messages"] = peer.QueuedMessages,
                ["queued_bytes"] = peer.QueuedBytes,
            }),
            ["queues"] = dump.Queues.ToJson(queue =>
            {
                var json = new JsonObject { ["name"] = queue.Name, ["length"] = queue.Length };
                if (queue.Limit > 0) json["limit"] = queue.Limit;
                return json;
            }),
        };
    }

    private static JsonObject ToJson(Follower follower) => new()
    {
        ["name"] = follower.Name,
        ["match"] = follower.MatchIndex,
        ["next"] = follower.NextIndex,
        ["probing"] = follower.Probing,
        ["may_vote"] = follower.Proven,
        ["under_way"] = follower.UnderWay,
        ["since_heard_ms"] = follower.SinceHeardMs,
    };
}
