namespace ActorQuorum.Tests.Configuration;

/// <summary>A text in HOCON and its meaning (lightbend/config, HOCON.md).</summary>
/// <param name="Rule">The heading in the specification.</param>
/// <param name="Name">A description of the case.</param>
/// <param name="Text">The text.</param>
/// <param name="Json">The same data in JSON. Null if the text is not valid.</param>
/// <param name="Files">The included files.</param>
public sealed record HoconCase(string Rule, string Name, string Text, string? Json, params (string Name, string Text)[] Files)
{
    /// <summary>A unique title. Invalid cases share names, so their titles include the text.</summary>
    public string Title => Json is null ? $"{Name}: {Text.ReplaceLineEndings("\\n")}" : Name;

    /// <inheritdoc/>
    public override string ToString() => Title;
}

/// <summary>Test cases for every HOCON reader.</summary>
public static partial class HoconCases
{
    public static IEnumerable<HoconCase> All => [.. Syntax, .. Substitutions, .. Includes, .. Malformed];
}
