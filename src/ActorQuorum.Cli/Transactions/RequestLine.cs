using System.CommandLine;
using ActorQuorum.Cli.Invocation;
using ActorQuorum.Cli.Keys;
using ActorQuorum.Etcd;

namespace ActorQuorum.Cli.Transactions;

/// <summary>Parses one request of a transaction. It has the same syntax as the commands <c>put</c>, <c>get</c> and <c>del</c>.</summary>
internal sealed class RequestLine(Keyspace keys)
{
    private readonly PutSyntax _putSyntax = new();
    private readonly RangeSyntax _rangeSyntax = new();
    private readonly DeleteSyntax _deleteSyntax = new();

    private Command Root => field ??= new("txn")
    {
        new Command("put") { _putSyntax }, new Command("get") { _rangeSyntax }, new Command("del") { _deleteSyntax },
    };

    /// <exception cref="FormatException">The line is not a request.</exception>
    public RequestOp Parse(string line)
    {
        var words = ShellWords.Split(line);
        if (words[0] is not ("put" or "get" or "del")) throw new FormatException($"'{words[0]}' is not a request: use put, get or del");
        var parsed = Root.Parse(words, new ParserConfiguration { ResponseFileTokenReplacer = null });
        if (parsed.Errors.Count > 0) throw new FormatException(string.Join(" ", parsed.Errors));
        if (MisspelledOptions.Find(parsed) is { } usageError) throw new FormatException(usageError);
        try
        {
            return words[0] switch
            {
                "put" => new() { RequestPut = _putSyntax.Read(parsed, keys) },
                "get" => new() { RequestRange = _rangeSyntax.Read(parsed, keys) },
                _ => new() { RequestDeleteRange = _deleteSyntax.Read(parsed, keys) },
            };
        }
        catch (CommandFailedException e)
        {
            throw new FormatException(e.Message, e);
        }
    }
}
