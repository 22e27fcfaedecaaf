using System.Globalization;
using System.Text;

namespace ActorQuorum.Configuration.Hocon;

/// <summary>
/// Serializes resolved values to HOCON text, so that the <c>akka</c> section can be passed to Akka's own parser. Fields are separated by
/// newlines, because that parser does not allow a comma after a closing brace.
/// </summary>
internal static class HoconText
{
    public static string Render(HoconValue value)
    {
        var text = new StringBuilder();
        Write(text, value);
        return text.ToString();
    }

    private static void Write(StringBuilder text, HoconValue value)
    {
        switch (value)
        {
            case HoconObject o: WriteObject(text, o); break;
            case HoconArray a: WriteArray(text, a); break;
            case HoconScalar { Kind: ScalarKind.String } s: WriteString(text, s.Text); break;
            case HoconScalar s: text.Append(s.Text); break;
            default: throw new ArgumentException($"{value.Describe()} is not a value.");
        }
    }

    private static void WriteObject(StringBuilder text, HoconObject o)
    {
        text.Append("{\n");
        foreach (var (key, field) in o.Fields)
        {
            WriteString(text, key);
            text.Append(": ");
            Write(text, field.Value);
            text.Append('\n');
        }

        text.Append('}');
    }

    private static void WriteArray(StringBuilder text, HoconArray a)
    {
        text.Append('[');
        var separator = "";
        foreach (var item in a.Items)
        {
            text.Append(separator);
            Write(text, item);
            separator = ", ";
        }

        text.Append(']');
    }

    private static void WriteString(StringBuilder text, string value)
    {
        text.Append('"');
        foreach (var c in value)
        {
            if (c is '"' or '\\') text.Append('\\').Append(c);
            else if (char.IsControl(c)) text.Append("\\u").Append(((int)c).ToString("x4", CultureInfo.InvariantCulture));
            else text.Append(c);
        }

        text.Append('"');
    }
}
