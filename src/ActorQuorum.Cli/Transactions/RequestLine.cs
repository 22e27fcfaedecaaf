using System.CommandLine;
using ActorQuorum.Cli.Invocation;
using ActorQuorum.Cli.Keys;
using ActorQuorum.Etcd;

namespace ActorQuorum.Cli.Transactions;

/// <summary>Parses one request of a transaction. It has the same syntax as the commands <c>put</c>, <c>get</c> and <c>del</c>.</summary>
internal sealed class RequestLine
{
    private readonly Command _root = new("txn");
    private readonly Command _put = new("put");
    private readonly Command _get = new("get");
    private readonly Command _delete = new("del");
    private readonly PutSyntax _putSyntax = new();
    private readonly RangeSyntax _rangeSyntax = new();
    private readonly DeleteSyntax _deleteSyntax = new();
    private readonly Keyspace _keys;

    public RequestLine(Keyspace keys)
    {
        _keys = keys;
        _putSyntax.AddTo(_put);
        _rangeSyntax.AddTo(_get);
        _deleteSyntax.AddTo(_delete);
        foreach (var command in (Command[])[_put, _get, _delete]) _root.Add(command);
    }

    /// <exception cref="FormatException">The line is not a request.</exception>
    public RequestOp Parse(string line)
    {
        var words = ShellWords.Split(line);
        if (words[0] is not ("put" or "get" or "del")) throw new FormatException($"'{words[0]}' is not a request: use put, get or del");
        var parsed = _root.Parse(words, new ParserConfiguration { ResponseFileTokenReplacer = null });
        if (parsed.Errors.Count > 0) throw new FormatException(string.Join(" ", parsed.Errors.Select(error => error.Message)));
        if (MisspelledOptions.Find(parsed) is { } usageError) throw new FormatException(usageError);
        try
        {
            return words[0] switch
            {
                "put" => new() { RequestPut = _putSyntax.Read(parsed, _keys) },
                "get" => new() { RequestRange = _rangeSyntax.Read(parsed, _keys) },
                _ => new() { RequestDeleteRange = _deleteSyntax.Read(parsed, _keys) },
            };
        }
        catch (CommandFailedException e)
        {
            throw new FormatException(e.Message, e);
        }
    }
}
