namespace ActorQuorum.Tests.Support;

/// <summary>The switch that the code of <see cref="SwitchedSource"/> reads. A simulation never leaves its thread.</summary>
public static class ActiveBug
{
    /// <summary>The number of the bug that is turned on in this thread, or 0 for none.</summary>
    [field: ThreadStatic]
    public static int Number { get; set; }
}
