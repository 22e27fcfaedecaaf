namespace ActorQuorum.Durability.Values;

/// <summary>
/// Keeps a shared thread from waiting for the disk. Within the scope, reading a value that is not cached throws, and the caller repeats
/// its work on a thread that may wait. So no operation needs a separate pass to find the values that it will read.
/// </summary>
internal readonly ref struct DiskReads
{
    [ThreadStatic]
    private static bool t_areForbidden;

    private readonly bool _wereForbidden;

    private DiskReads(bool areForbidden) => (_wereForbidden, t_areForbidden) = (t_areForbidden, areForbidden);

    public static bool AreForbidden => t_areForbidden;

    public static DiskReads Forbid(bool areForbidden = true) => new(areForbidden);

    public void Dispose() => t_areForbidden = _wereForbidden;
}
