namespace ActorQuorum.Cli.Invocation;

/// <summary>Formats numbers for display.</summary>
internal static class Show
{
    /// <summary>Formats the id of a member or cluster like etcd.</summary>
    public static string Id(ulong id) => $"{id:x}";

    public static string Size(long bytes) => bytes switch
    {
        < 1 << 10 => $"{bytes} B",
        < 1 << 20 => $"{bytes / 1024.0:0.0} KiB",
        < 1 << 30 => $"{bytes / 1024.0 / 1024.0:0.0} MiB",
        _ => $"{bytes / 1024.0 / 1024.0 / 1024.0:0.0} GiB",
    };

    public static string Count(long count) => $"{count:N0}";
}
