using ActorQuorum.Cli.Invocation;
using ActorQuorum.Cli.Keys;
using ActorQuorum.Etcd;

namespace ActorQuorum.Cli.Transactions;

/// <summary>
/// Parses a transaction in etcdctl's syntax: comparisons, success requests and failure requests. Blank lines separate the three
/// parts, and trailing parts may be omitted.
/// </summary>
/// <param name="input">The lines.</param>
/// <param name="keys">The namespace.</param>
/// <param name="prompts">Receives prompts and errors in interactive mode; null otherwise.</param>
internal sealed class TxnScript(TextInput input, Keyspace keys, TextWriter? prompts)
{
    // These bound the memory used for parsing. The store's own limit on requests is normally much lower.
    public const int MaxBytes = 64 << 20;
    private const int MaxLines = 10_000;

    private const int MaxQuotedLength = 500;

    private bool _hasEnded;

    /// <exception cref="CommandFailedException">A line is invalid. The message says which one, and why.</exception>
    public TxnRequest Read()
    {
        var requests = new RequestLine(keys);
        var txn = new TxnRequest();
        ReadPart("compares:", line => txn.Compare.Add(Comparison.Parse(line, keys)));
        ReadPart("success requests (get, put, del):", line => txn.Success.Add(requests.Parse(line)));
        ReadPart("failure requests (get, put, del):", line => txn.Failure.Add(requests.Parse(line)));
        if (txn is { Compare: [], Success: [], Failure: [_, ..] })
        {
            throw CommandFailedException.Usage(
                "the transaction has only failure requests, which never run without a comparison. Each blank line ends a part: "
                + "remove the extra ones.");
        }

        if (prompts is not null || _hasEnded || input.ReadNonBlankLine() is not { } extra) return txn;
        throw CommandFailedException.Usage(
            $"line {input.LineNumber} of the transaction, '{Shorten(extra)}', is after its third part. Each blank line ends a part: "
            + "remove the extra ones.");
    }

    /// <summary>Limits the part of the input that an error repeats, because a line can have many megabytes.</summary>
    private static string Shorten(string text) => text.Length <= MaxQuotedLength ? text : $"{text.AsSpan(0, MaxQuotedLength)}…";

    private void ReadPart(string title, Action<string> parseLine)
    {
        prompts?.WriteLine(title);
        while (!_hasEnded && NextLine() is { } line)
        {
            try
            {
                parseLine(line);
            }
            catch (FormatException e) when (prompts is not null)
            {
                prompts.WriteLine($"aq: {e.Message.TrimEnd('.')}. Type the line again.");
            }
            catch (FormatException e)
            {
                throw CommandFailedException.Usage(
                    $"line {input.LineNumber} of the transaction, '{Shorten(line)}': {Shorten(e.Message).TrimEnd('.')}.",
                    e);
            }
        }

        prompts?.WriteLine();
    }

    /// <summary>Returns the next line of the current part, or null at its end.</summary>
    private string? NextLine()
    {
        if (input.LineNumber == MaxLines)
            throw CommandFailedException.Usage($"the transaction has over {MaxLines} lines: split it.");
        var line = input.ReadLine();
        _hasEnded = line is null;
        return string.IsNullOrWhiteSpace(line) ? null : line.Trim();
    }
}
