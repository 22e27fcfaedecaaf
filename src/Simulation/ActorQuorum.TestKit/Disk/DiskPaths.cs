namespace ActorQuorum.TestKit.Disk;

/// <summary>
/// Path comparison for the <see cref="SimulatedDisk"/>. On Windows it treats both directory separators as equal, so that paths sort in the
/// same order, and a seed gives the same run, on every operating system.
/// </summary>
internal static class DiskPaths
{
    public static StringComparer Comparer { get; } = OperatingSystem.IsWindows() ? new AnySeparator() : StringComparer.Ordinal;

    public static bool IsIn(string path, string? directory) => Comparer.Equals(Path.GetDirectoryName(path), directory);

    private sealed class AnySeparator : StringComparer
    {
        public override int Compare(string? x, string? y) => string.CompareOrdinal(x?.Replace('\\', '/'), y?.Replace('\\', '/'));

        public override bool Equals(string? x, string? y) => Compare(x, y) == 0;

        public override int GetHashCode(string obj) => Ordinal.GetHashCode(obj.Replace('\\', '/'));
    }
}
