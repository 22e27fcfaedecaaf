using System.CommandLine;
using System.Text.Json.Nodes;
using ActorQuorum.Cli.Client;
using ActorQuorum.Cli.Commands.Options;
using ActorQuorum.Cli.Invocation;
using ActorQuorum.Cli.Output;
using ActorQuorum.Client.Calls;
using ActorQuorum.Etcd;
using ActorQuorum.Replicas;

namespace ActorQuorum.Cli.Commands.Clusters;

/// <summary>
/// <c>aq status</c>: queries all endpoints in parallel, and prints the role, Raft position, size, version and problems of each.
/// </summary>
internal static class StatusCommand
{
    public static Command Build()
    {
        var command = new DocumentedCommand(
            "status",
            "Shows the role, log position, size and problems of each endpoint. The output includes the term, version, feature level and "
            + "data directory, or the reason why an endpoint does not respond.",
            "aq status",
            "aq status -o json",
            "aq status --endpoints 127.0.0.1:2391,127.0.0.1:2392 --timeout 1s");
        return command.WithClient(async (_, client) =>
        {
            var rows = await Task.WhenAll(client.Etcd.Endpoints.Select(endpoint => GetRowAsync(client.Etcd, endpoint)));
            Print(rows, client.Format);
            if (rows.All(row => row.Status is null) && rows.Any(row => EtcdErrors.NeedsLogin(row.Reason)))
                throw new CommandFailedException(EtcdClient.NoUserAdvice);
            ThrowIfSeveralClusters(rows);
            return GetExitCode(rows);
        }, OutputFormat.Table);
    }

    private static void ThrowIfSeveralClusters(Row[] rows)
    {
        string[] clusters =
        [
            .. rows.Where(row => row.Status is not null)
                .GroupBy(row => row.Status!.Header.ClusterId, row => row.Address)
                .Select(cluster => $"{Show.Id(cluster.Key)} ({string.Join(", ", cluster)})"),
        ];
        if (clusters.Length <= 1) return;
        throw new CommandFailedException(
            $"the endpoints belong to {clusters.Length} different clusters, which do not share their data: {string.Join(", ", clusters)}. "
            + "Check the endpoints. If several members were restored or recovered, keep one of them. "
            + "Stop and reset the others, add them with `aq member add`, and start them with --join.");
    }

    private static async Task<Row> GetRowAsync(EtcdClient etcd, Endpoint endpoint)
    {
        StatusResponse? status = null;
        try
        {
            status = await etcd.StatusAsync(endpoint);
            return new Row(endpoint.Address, status, null) { Members = (await etcd.MembersAsync(endpoint)).Members };
        }
        catch (CallFailedException e)
        {
            // If only the member list is missing, the row shows IDs instead of names.
            return new Row(endpoint.Address, status, status is null ? e.Message : null);
        }
    }

    private static void Print(Row[] rows, OutputFormat format)
    {
        if (format == OutputFormat.Json)
        {
            JsonOutput.Print(rows, ToJson);
            return;
        }

        if (format == OutputFormat.Table)
            PrintTable(rows);
        else
            foreach (var row in rows)
                TerminalText.WriteLine(string.Join(", ", Columns(row)).TrimEnd());

        // In the simple format, problems go to standard error, because scripts expect one line per endpoint on standard output.
        var output = format == OutputFormat.Table ? Console.Out : Console.Error;
        foreach (var problem in ProblemOutput.Merge(rows.Select(row => row.Status).OfType<StatusResponse>()))
            output.WriteLine(TerminalText.Escape($"{(problem.Warning ? "warning" : "problem")} ({problem.Kind}): {problem.ToLine()}"));
    }

    private static object?[] Columns(Row row) => row.Status is { } status
        ? [
            row.Address, row.Name, Role(status), status.RaftTerm, status.RaftIndex, status.RaftAppliedIndex, status.DbSize,
            status.DisplayVersion, status.DataDirectory,
        ]
        : [row.Address, "", row.Reason, "", "", "", "", "", ""];

    private static void PrintTable(Row[] rows)
    {
        var table = Tables.Create("name", "endpoint", "role", "term", "index", "applied", "size");
        foreach (var row in rows)
        {
            if (row.Status is { } status)
                table.AddRow(Cells(row, status));
            else
                table.AddRow("[red]?[/]", Tables.Escape(row.Address), $"[red]{Tables.Escape(row.Reason ?? "")}[/]", "", "", "", "");
        }

        Tables.Print(table);

        // These columns get a second table, because a single table would be too wide for most terminals.
        var details = Tables.Create("name", "version", "level", "data directory");
        details.Columns[^1].NoWrap = false;
        foreach (var row in rows)
            if (row.Status is { } status)
                details.AddRow(
                    Tables.Escape(row.Name), Tables.Escape(status.DisplayVersion), Level(status), Tables.Escape(status.DataDirectory));
        if (details.Rows.Count > 0) Tables.Print(details);
        SpaceOutput.PrintTable(rows.Select(row => (row.Name, row.Status)));

        // Print how many more voters can fail before the cluster loses its quorum.
        if (ProblemOutput.DescribeSpareVoters(rows.Select(row => row.Status).OfType<StatusResponse>()) is { } spare)
            Console.WriteLine(spare);
        foreach (var row in rows) PrintErrors(row);
    }

    /// <summary>
    /// Prints the errors in a node's status, except a missing leader and the node's problems, which are printed elsewhere.
    /// </summary>
    private static void PrintErrors(Row row)
    {
        const string Prefix = "actorquorum: ";
        if (row.Status is not { } status) return;
        foreach (var error in status.Errors.Except(["etcdserver: no leader", .. status.Problems.Select(each => Prefix + each.ToLine())]))
        {
            var text = error.StartsWith(Prefix, StringComparison.Ordinal) ? error[Prefix.Length..] : error;
            TerminalText.WriteLine($"{row.Name}: {ReportedAlarm.Parse(error)?.Describe(row.GetName) ?? text}");
        }
    }

    private static string[] Cells(Row row, StatusResponse status) =>
    [
        Tables.Escape(row.Name),
        Tables.Escape(row.Address),
        Coloured(Role(status)),
        $"{status.RaftTerm}",
        $"{status.RaftIndex}",
        $"{status.RaftAppliedIndex}",
        Show.Size(status.DbSize),
    ];

    private static JsonObject ToJson(Row row)
    {
        if (row.Status is not { } status) return new() { ["endpoint"] = row.Address, ["error"] = row.Reason };
        var json = new JsonObject
        {
            ["endpoint"] = row.Address,
            ["name"] = row.Name,
            ["id"] = Show.Id(status.Header.MemberId),
            ["cluster"] = Show.Id(status.Header.ClusterId),
            ["role"] = Role(status),
            ["term"] = status.RaftTerm,
            ["index"] = status.RaftIndex,
            ["applied"] = status.RaftAppliedIndex,
            ["size_bytes"] = status.DbSize,
        };
        SpaceOutput.AddTo(json, status);
        json["version"] = status.DisplayVersion;
        if (status.IsActorQuorum)
        {
            json["feature_level"] = status.FeatureLevel;
            json["supported_feature_level"] = status.SupportedFeatureLevel;
        }

        json["data_directory"] = status.DataDirectory;
        json["errors"] = status.Errors.ToJson();
        ProblemOutput.AddTo(json, status);
        return json;
    }

    /// <summary>
    /// Returns the cluster's feature level (the set of commands and formats that all members understand), and the highest level that the
    /// node supports if that is higher.
    /// </summary>
    private static string Level(StatusResponse status) =>
        !status.IsActorQuorum ? ""
        : status.SupportedFeatureLevel > status.FeatureLevel ? $"{status.FeatureLevel} (supports {status.SupportedFeatureLevel})"
        : $"{status.FeatureLevel}";

    private static string Role(StatusResponse status) => status switch
    {
        { Leader: 0 } => "no leader",
        { IsLearner: true } => "learner",
        _ when status.IsLeader => "leader",
        _ => "follower",
    };

    private static string Coloured(string role) => role switch
    {
        "no leader" => $"[yellow]{role}[/]",
        "leader" => $"[green bold]{role}[/]",
        _ => role,
    };

    /// <summary>
    /// Returns an error code if no node knows a leader, so that a script can poll until one is elected. It also does so if a member rejects
    /// remote clients, so that a rolling upgrade which waits for this command stops before the last member has locked them out.
    /// </summary>
    private static int GetExitCode(Row[] rows)
    {
        if (!rows.Any(row => row.Status is { Leader: not 0 })) return ExitCode.NoQuorum;
        var problems = rows.SelectMany(row => row.Status?.Problems ?? []);
        return problems.Any(problem => problem.Kind == ProblemKind.RemoteClientsRejected.ToName()) ? ExitCode.Failed : ExitCode.Ok;
    }

    private sealed record Row(string Address, StatusResponse? Status, string? Reason)
    {
        public IReadOnlyList<Member> Members { get; init; } = [];

        public string Name => Status is null ? "" : GetName(Status.Header.MemberId);

        public string GetName(ulong id) => Members.FirstOrDefault(member => member.ID == id)?.Name ?? Show.Id(id);
    }
}
