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
internal sealed class TxnScript(TextReader input, Keyspace keys, TextWriter? prompts)
{
    // Bounds the memory used for parsing. The store's own limit on requests is much lower.
    private const int MaxLines = 10_000;

    private int _line;
    private bool _hasEnded;

    /// <exception cref="CommandFailedException">A line is invalid. The message says which one, and why.</exception>
    public TxnRequest Read()
    {
        var requests = new RequestLine(keys);
        var txn = new TxnRequest();
        ReadPart("compares:", line => txn.Compare.Add(Comparison.Parse(line, keys)));
        ReadPart("success requests (get, put, del):", line => txn.Success.Add(requests.Parse(line)));
        ReadPart("failure requests (get, put, del):", line => txn.Failure.Add(requests.Parse(line)));
        return txn;
    }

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
                throw new CommandFailedException(
                    ExitCode.Usage, $"line {_line} of the transaction, '{line}': {e.Message.TrimEnd('.')}.", e);
            }
        }

        prompts?.WriteLine();
    }

    /// <summary>Returns the next line of the current part, or null at its end.</summary>
    private string? NextLine()
    {
        if (++_line > MaxLines) throw new CommandFailedException(ExitCode.Usage, $"the transaction has over {MaxLines} lines: split it.");
        var line = input.ReadLine();
        _hasEnded = line is null;
        return string.IsNullOrWhiteSpace(line) ? null : line.Trim();
    }
}
