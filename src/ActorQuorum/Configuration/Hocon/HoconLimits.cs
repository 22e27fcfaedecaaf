namespace ActorQuorum.Configuration.Hocon;

/// <summary>
/// Limits that protect the process from pathological configuration files. Real configurations stay far below them.
/// </summary>
internal static class HoconLimits
{
    public const int FileSizeBytes = 1 << 20;

    public const int IncludeDepth = 16;

    /// <summary>The maximum total number of files. The depth limit alone would still allow an exponential number of includes.</summary>
    public const int Files = 256;

    /// <summary>The maximum nesting depth of objects and arrays. Each element of a path key counts as one level.</summary>
    public const int NestingDepth = 64;

    /// <summary>The maximum length of a chain of substitutions, including references to a key's own previous value.</summary>
    public const int SubstitutionDepth = 512;

    /// <summary>The maximum number of values visited while resolving. Each substitution can double the size of the result.</summary>
    public const int ResolvedValues = 1_000_000;

    /// <summary>The maximum total length of all concatenated strings.</summary>
    public const int ConcatenatedChars = 16 << 20;
}
