using System.Globalization;
using System.Text;
using ActorQuorum.Cli.Keys;
using ActorQuorum.Etcd;
using Google.Protobuf;

namespace ActorQuorum.Cli.Transactions;

/// <summary>Parses one comparison of a transaction, such as <c>value("key") = "text"</c>.</summary>
internal static class Comparison
{
    /// <exception cref="FormatException">The line is not a comparison.</exception>
    public static Compare Parse(string line, Keyspace keys)
    {
        var open = line.IndexOf('(');
        if (open < 0) throw Malformed();
        var (key, close) = ReadOperand(line, open + 1, ')');
        if (close >= line.Length || line[close] != ')') throw Malformed();
        var rest = line[(close + 1)..].TrimStart();
        var sign = rest.StartsWith("!=", StringComparison.Ordinal) ? "!=" : rest.Length > 0 ? rest[..1] : "";
        var (operand, end) = ReadOperand(rest, sign.Length, '\0');
        if (rest[end..].Trim().Length > 0) throw Malformed();
        if (key.Length == 0) throw new FormatException("KEY is empty");
        var result = Result(sign);
        var compare = ParseTarget(line[..open].Trim(), operand);
        compare.Key = keys.ToStoredKey(key);
        compare.Result = result;
        return compare;
    }

    private static FormatException Malformed() => new(
        "a comparison is TARGET(\"KEY\") SIGN \"OPERAND\", such as value(\"greeting\") = \"hello\" or mod(\"greeting\") > \"0\"");

    private static Compare.Types.CompareResult Result(string sign) => sign switch
    {
        "=" => Compare.Types.CompareResult.Equal,
        "!=" => Compare.Types.CompareResult.NotEqual,
        ">" => Compare.Types.CompareResult.Greater,
        "<" => Compare.Types.CompareResult.Less,
        _ => throw new FormatException($"'{sign}' is not a comparison operator: use = != < or >"),
    };

    private static Compare ParseTarget(string target, string operand) => target switch
    {
        "value" or "val" => new() { Target = Compare.Types.CompareTarget.Value, Value = ByteString.CopyFromUtf8(operand) },
        "version" or "ver" => new() { Target = Compare.Types.CompareTarget.Version, Version = Number(operand) },
        "create" or "c" => new() { Target = Compare.Types.CompareTarget.Create, CreateRevision = Number(operand) },
        "mod" or "m" => new() { Target = Compare.Types.CompareTarget.Mod, ModRevision = Number(operand) },
        "lease" => new() { Target = Compare.Types.CompareTarget.Lease, Lease = Number(operand) },
        _ => throw new FormatException($"'{target}' cannot be compared: use value, version, create, mod or lease"),
    };

    private static long Number(string operand) =>
        long.TryParse(operand, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var number)
            ? number
            : throw new FormatException($"'{operand}' is not a number");

    /// <summary>
    /// Reads a quoted text, or a word that ends at a space or at <paramref name="stop"/>. Also returns the position after it.
    /// </summary>
    private static (string Text, int End) ReadOperand(string line, int start, char stop)
    {
        while (start < line.Length && line[start] == ' ') start++;
        if (start >= line.Length) throw Malformed();
        var text = new StringBuilder();
        var end = start;
        if (line[start] is '"' or '\'')
        {
            end = ShellWords.ReadQuoted(line, start, text) + 1;
        }
        else
        {
            while (end < line.Length && line[end] != stop && line[end] != ' ') text.Append(line[end++]);
        }

        while (end < line.Length && line[end] == ' ') end++;
        return (text.ToString(), end);
    }
}
