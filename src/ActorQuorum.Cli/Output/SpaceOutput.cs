using System.Text.Json;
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

    public static void Write(Utf8JsonWriter json, StatusResponse status)
    {
        if (status.MemoryQuota == 0) return;
        json.WriteNumber("memory_bytes", status.MemorySize);
        json.WriteNumber("memory_quota_bytes", status.MemoryQuota);
        json.WriteNumber("store_bytes", status.DbSizeInUse);
        if (status.DiskQuota > 0) json.WriteNumber("disk_quota_bytes", status.DiskQuota);
        json.WriteNumber("value_files_bytes", status.ValueFilesSize);
    }
}
