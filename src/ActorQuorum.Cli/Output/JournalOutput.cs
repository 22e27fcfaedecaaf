using System.Text.Json.Nodes;
using ActorQuorum.Cli.Invocation;
using ActorQuorum.Journals;

namespace ActorQuorum.Cli.Output;

/// <summary>
/// Prints the results of the <c>aq journal</c> subcommands in the chosen output format: persistence IDs, sizes, clusters, exports and
/// erasures. A slice is a hash bucket of persistence IDs. A cluster's former slices have moved to another cluster, and its planned slices
/// have yet to move to it.
/// </summary>
internal static class JournalOutput
{
    public static void Print(IdSummary id, OutputFormat format)
    {
        if (format != OutputFormat.Json)
        {
            Console.WriteLine(
                $"{TerminalText.Escape(id.PersistenceId),-40}  highest {id.Highest}, writes {id.Writes}, snapshots {id.Snapshots}");
            return;
        }

        JsonOutput.Print(new JsonObject
        {
            ["persistence_id"] = id.PersistenceId,
            ["highest_sequence_nr"] = id.Highest,
            ["writes"] = id.Writes,
            ["snapshots"] = id.Snapshots,
        });
    }

    public static void Print(List<(string Name, long Count, long Bytes)> sizes, OutputFormat format)
    {
        if (format == OutputFormat.Json)
        {
            JsonOutput.Print(sizes, row => new()
            {
                ["part"] = row.Name,
                ["count"] = row.Count,
                ["bytes"] = row.Bytes,
            });
        }
        else if (format == OutputFormat.Simple)
        {
            sizes.ForEach(row => Console.WriteLine($"{row.Name}, {row.Count}, {row.Bytes}"));
        }
        else
        {
            Tables.Print(["part", "count", "size"], sizes, row => [row.Name, Show.Count(row.Count), Show.Size(row.Bytes)]);
        }
    }

    public static void Print(List<JournalClusterStatus> clusters, OutputFormat format)
    {
        if (format == OutputFormat.Json)
        {
            JsonOutput.Print(clusters, cluster => new()
            {
                ["name"] = cluster.Name,
                ["endpoints"] = cluster.Endpoints.ToJson(),
                ["slices"] = cluster.Slices,
                ["former_slices"] = cluster.FormerSlices,
                ["planned_slices"] = cluster.PlannedSlices,
                ["problem"] = cluster.Problem?.Message,
            });
            return;
        }

        if (format == OutputFormat.Table) Tables.Print(["cluster", "slices", "former slices", "state", "endpoints"], clusters, Cells);
        else clusters.ForEach(cluster => TerminalText.WriteLine(string.Join(", ", Cells(cluster)).TrimEnd(',', ' ')));

        static string[] Cells(JournalClusterStatus cluster) =>
        [
            cluster.Name, $"{cluster.Slices}", $"{cluster.FormerSlices}",
            cluster.Problem is not null ? "failed" : cluster.PlannedSlices > 0 ? "being added" : "ok",
            string.Join(',', cluster.Endpoints),
        ];
    }

    public static void PrintExport(string path, long events, long snapshots, OutputFormat format)
    {
        if (format != OutputFormat.Json)
        {
            Console.WriteLine($"Events exported to {path}: {events}");
            if (snapshots > 0) Console.WriteLine($"Snapshots: {snapshots}");
            return;
        }

        JsonOutput.Print(new JsonObject
        {
            ["events"] = events,
            ["snapshots"] = snapshots,
        });
    }

    /// <summary>
    /// Prints the cluster that currently stores new events of a persistence ID, followed by the clusters that stored them earlier.
    /// </summary>
    public static void PrintChain(string persistenceId, List<string> chain, OutputFormat format)
    {
        var slice = SliceRange.GetSlice(persistenceId);
        if (format != OutputFormat.Json)
        {
            var earlier = chain.Count > 1 ? $", and before that on {string.Join(", ", chain.Skip(1))}" : "";
            TerminalText.WriteLine($"{persistenceId} is in slice {slice}, on {chain[0]}{earlier}");
            return;
        }

        JsonOutput.Print(new JsonObject
        {
            ["persistence_id"] = persistenceId,
            ["slice"] = slice,
            ["clusters"] = chain.ToJson(),
        });
    }

    public static void Print(string persistenceId, ErasedId erased, OutputFormat format)
    {
        if (format != OutputFormat.Json)
        {
            var name = TerminalText.Escape(persistenceId);
            Console.WriteLine(erased is { Events: 0, Snapshots: 0 }
                ? $"'{name}' had no events and no snapshots. If you expected some, check the persistence ID and the endpoints."
                : $"Erased '{name}'. Events: {erased.Events}. Snapshots: {erased.Snapshots}.");
            if (erased.HasLeftFiles) Console.WriteLine("The erased data has been removed from the files of every member.");
            Console.WriteLine(erased.Remains);
            return;
        }

        JsonOutput.Print(new JsonObject
        {
            ["events"] = erased.Events,
            ["snapshots"] = erased.Snapshots,
            ["clusters"] = erased.Clusters.ToJson(),
            ["erased_at"] = erased.ErasedAt.UtcDateTime,
            ["has_left_files"] = erased.HasLeftFiles,
            ["overtaken_projections"] = erased.OvertakenProjections.ToJson(),
            ["projections_without_callback"] = erased.ProjectionsWithoutCallback.ToJson(),
            ["pending_projections"] = erased.PendingProjections.ToJson(),
            ["remains"] = erased.Remains,
        });
    }
}
