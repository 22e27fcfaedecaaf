namespace ActorQuorum.Configuration.Hocon;

/// <summary>
/// A HOCON path expression such as <c>cluster.members.n1</c>, as a list of keys. It appears in field names and substitutions.
/// </summary>
internal sealed record HoconPath(IReadOnlyList<string> Elements)
{
    public static HoconPath Root { get; } = new([]);

    public HoconPath Append(HoconPath suffix) => Elements.Count == 0 ? suffix : new([.. Elements, .. suffix.Elements]);

    /// <summary>Returns the path as written in a file, with quotes where they are needed.</summary>
    public override string ToString() => string.Join('.', Elements.Select(QuoteIfNeeded));

    private static string QuoteIfNeeded(string element) =>
        NeedsNoQuotes(element) ? element : '"' + element.Replace("\"", "\\\"", StringComparison.Ordinal) + '"';

    private static bool NeedsNoQuotes(string element) =>
        element.Length > 0 && element.All(c => char.IsAsciiLetterOrDigit(c) || c is '-' or '_');
}
