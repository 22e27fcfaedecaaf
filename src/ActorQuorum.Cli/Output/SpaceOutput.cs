using System.Text.Json.Nodes;
using ActorQuorum.Cli.Invocation;
using ActorQuorum.Etcd;

namespace ActorQuorum.Cli.Output;

/// <summary>Prints each node's memory use, disk use and quotas for <c>aq status</c>. etcd does not report them.</summary>
internal static class SpaceOutput
{
    public static void PrintTable(IEnumerable<(string Name, StatusResponse? Status)> nodes)
    {
        var table = Tables.Create("name", "memory", "memory quota", "with values", "disk quota", "value files");
        foreach (var (name, status) in nodes)
        {
            if (status is not { MemoryQuota: > 0 }) continue;
            table.AddRow(
                Tables.Escape(name), Show.Size(status.MemorySize), Show.Size(status.MemoryQuota), Show.Size(status.DbSizeInUse),
                status.DiskQuota > 0 ? Show.Size(status.DiskQuota) : "none", Show.Size(status.ValueFilesSize));
        }

        if (table.Rows.Count > 0) Tables.Print(table);
    }

    public static void AddTo(JsonObject json, StatusResponse status)
    {
        if (status.MemoryQuota == 0) return;
        json["memory_bytes"] = status.MemorySize;
        json["memory_quota_bytes"] = status.MemoryQuota;
        json["store_bytes"] = status.DbSizeInUse;
        if (status.DiskQuota > 0) json["disk_quota_bytes"] = status.DiskQuota;
        json["value_files_bytes"] = status.ValueFilesSize;
    }
}
