namespace ActorQuorum.Tests.Support;

/// <summary>The features that a test needs, and that some system lacks.</summary>
internal enum Needs
{
    /// <summary>It changes, deletes or replaces a file that a node has open.</summary>
    UnprotectedFiles,

    /// <summary>It broadcasts to 127.255.255.255.</summary>
    LoopbackBroadcast,
}

/// <summary>A test that is skipped on the system that lacks what it needs.</summary>
internal sealed class FactThatAttribute : FactAttribute
{
    public FactThatAttribute(Needs needs) => (Needs, Skip) = (needs, FindLack(needs));

    public Needs Needs { get; }

    public static string? FindLack(Needs needs) => needs switch
    {
        Needs.UnprotectedFiles when OperatingSystem.IsWindows() => "Windows protects the files that a node has open.",
        Needs.LoopbackBroadcast when OperatingSystem.IsMacOS() => "On macOS, the loopback interface has no broadcasts.",
        _ => null,
    };
}

/// <inheritdoc cref="FactThatAttribute"/>
internal sealed class TheoryThatAttribute : TheoryAttribute
{
    public TheoryThatAttribute(Needs needs) => (Needs, Skip) = (needs, FactThatAttribute.FindLack(needs));

    public Needs Needs { get; }
}
