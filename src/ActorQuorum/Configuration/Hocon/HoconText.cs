namespace ActorQuorum.Configuration.Hocon;

/// <summary>
/// Serializes resolved values to HOCON text, so that the <c>akka</c> section can be passed to Akka's own parser. Fields are separated by
/// newlines, because that parser does not allow a comma after a closing brace.
/// </summary>
internal static class HoconText
{
    public static string Render(HoconValue value) => value switch
    {
        HoconObject section => "{\n" + string.Concat(section.Fields.Select(RenderField)) + "}",
        HoconArray array => "[" + string.Join(", ", array.Items.Select(Render)) + "]",
        HoconScalar scalar => scalar.Kind == ScalarKind.String ? Quote(scalar.Text) : scalar.Text,
        _ => throw new ArgumentException($"{value.Describe()} is not a value."),
    };

    private static string RenderField(KeyValuePair<string, HoconField> pair) => Quote(pair.Key) + ": " + Render(pair.Value.Value) + "\n";

    /// <summary>Returns the text as a quoted HOCON string.</summary>
    public static string Quote(string text) => '"' + string.Concat(text.Select(Escape)) + '"';

    private static string Escape(char c) => c switch
    {
        '"' or '\\' => "\\" + c,
        _ when char.IsControl(c) => $"\\u{(int)c:x4}",
        _ => c.ToString(),
    };
}
