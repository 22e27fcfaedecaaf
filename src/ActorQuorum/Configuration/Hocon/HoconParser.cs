using System.Text.RegularExpressions;

namespace ActorQuorum.Configuration.Hocon;

/// <summary>
/// A recursive descent parser that turns one HOCON file into a syntax tree of <see cref="HoconNode"/>. Each node records its file and line,
/// which Akka's own parser does not, so that configuration errors can point to them.
/// </summary>
/// <param name="text">The content of the file.</param>
/// <param name="file">The file, and the chain of files that included it.</param>
/// <param name="files">Loads included files.</param>
/// <param name="scopes">
/// The paths relative to which substitutions are looked up: first the path at which this file is included, then the paths of the enclosing
/// includes, and finally the root.
/// </param>
/// <param name="depth">The object nesting depth at the include statement.</param>
internal sealed partial class HoconParser(string text, HoconFile file, HoconFiles files, IReadOnlyList<HoconPath> scopes, int depth)
{
    private readonly HoconLexer _lexer = new(text, file.Name);
    private HoconToken _token;

    private Origin Here => new(file.Name, _token.Line);

    public ObjectNode ParseRoot()
    {
        Advance();
        SkipNewlines();
        if (_token.Kind == TokenKind.OpenBracket)
            throw Here.Error("the file contains an array, but a configuration is an object: write key = [ … ].");

        var root = new ObjectNode(Here);
        if (_token.Kind != TokenKind.OpenBrace)
        {
            ParseFields(root, scopes[0], depth, TokenKind.End);
            return root;
        }

        Advance();
        ParseFields(root, scopes[0], depth, TokenKind.CloseBrace);
        SkipNewlines();
        if (_token.Kind == TokenKind.End) return root;
        throw Here.Error(
            $"{_token.Describe()} is after the '}}' that closes the file's object: remove it, or remove the braces around the file.");
    }

    /// <summary>
    /// Parses fields up to the closing token. <paramref name="path"/> is null within an array, because array elements have no path.
    /// </summary>
    private void ParseFields(ObjectNode target, HoconPath? path, int nesting, TokenKind close)
    {
        while (true)
        {
            SkipNewlines();
            if (TryClose(close, target.Origin, "object", "}")) return;
            if (_token is { Kind: TokenKind.Unquoted, Text: "include" }) ParseInclude(target, path, nesting);
            else ParseField(target, path, nesting);
            RequireSeparator(close, close == TokenKind.End ? "the end of the file" : "'}'");
        }
    }

    private void ParseField(ObjectNode target, HoconPath? path, int nesting)
    {
        var origin = Here;
        var key = ParsePath("a key");
        nesting = AddNesting(nesting, key.Elements.Count - 1, origin);
        var valuePath = path?.Append(key);
        SkipNewlines();
        var separator = _token.Kind;
        if (separator is not (TokenKind.OpenBrace or TokenKind.Assign or TokenKind.Append))
            throw origin.Error($"the key '{key}' has no value: expected '=', ':', '+=' or '{{', found {_token.Describe()}.");

        if (separator != TokenKind.OpenBrace)
        {
            Advance();
            SkipNewlines();
        }

        RequireQuotes(key);
        var value = ParseValue(valuePath, nesting, $"a value for '{key}'");
        if (separator == TokenKind.Append)
            value = new ConcatenationNode(origin, [new PreviousNode(origin), new ArrayNode(origin, [value])]);
        target.Assign([.. key.Elements], origin, value);
    }

    /// <summary>Parses one value, or several adjacent ones on a line.</summary>
    private HoconNode ParseValue(HoconPath? path, int nesting, string expected)
    {
        var origin = Here;
        List<HoconNode> parts = [];
        while (true)
        {
            var token = _token;
            var at = Here;
            if (token.IsText) Advance();
            HoconNode? part = token.Kind switch
            {
                TokenKind.Quoted => new LiteralNode(new(at, ScalarKind.String, token.Text)),
                TokenKind.Unquoted => new LiteralNode(new(at, GetScalarKind(token.Text), token.Text)),
                TokenKind.OpenBrace => ParseObject(path, nesting),
                TokenKind.OpenBracket => ParseArray(nesting),
                TokenKind.OpenSubstitution or TokenKind.OpenOptionalSubstitution => ParseSubstitution(),
                _ => null,
            };
            if (part is null) break;
            if (parts.Count > 0 && token.Leading.Length > 0) parts.Add(new WhitespaceNode(at, token.Leading));
            parts.Add(part);
            if (part is SubstitutionNode or LiteralNode && _token.Kind == TokenKind.Assign && text[_lexer.TokenStart] == ':')
                throw Here.Error("a ':' in a value needs quotes, as in ${HOST}\":2379\". If it starts another field, add a comma.");
        }

        return parts.Count switch
        {
            0 => throw Here.Error($"expected {expected}, found {_token.Describe()}."),
            1 => parts[0],
            _ => new ConcatenationNode(origin, parts),
        };
    }

    private ObjectNode ParseObject(HoconPath? path, int nesting)
    {
        var node = new ObjectNode(Here);
        nesting = AddNesting(nesting, 1, node.Origin);
        Advance();
        ParseFields(node, path, nesting, TokenKind.CloseBrace);
        return node;
    }

    private ArrayNode ParseArray(int nesting)
    {
        var origin = Here;
        nesting = AddNesting(nesting, 1, origin);
        Advance();
        List<HoconNode> items = [];
        while (true)
        {
            SkipNewlines();
            if (TryClose(TokenKind.CloseBracket, origin, "array", "]")) return new ArrayNode(origin, items);
            RequireQuotes(null);
            items.Add(ParseValue(null, nesting, "an element of the array or ']'"));
            RequireSeparator(TokenKind.CloseBracket, "']'");
        }
    }

    private SubstitutionNode ParseSubstitution()
    {
        var origin = Here;
        var isOptional = _token.Kind == TokenKind.OpenOptionalSubstitution;
        Advance();
        var path = ParsePath("a path, as in ${a.b}");
        if (_token.Kind != TokenKind.CloseBrace)
            throw origin.Error($"the substitution ${{{path} is not closed: expected '}}', found {_token.Describe()}.");
        Advance();
        return new SubstitutionNode(origin, [.. scopes.Select(scope => scope.Append(path)).Distinct()], isOptional);
    }

    /// <summary>Throws an error with advice if the next value contains an unquoted colon, as in <c>host:port</c>.</summary>
    private void RequireQuotes(HoconPath? key)
    {
        if (_token.Kind is not (TokenKind.Unquoted or TokenKind.OpenBracket or TokenKind.Assign)) return;

        // In "a = b//c:d", the colon is part of a comment.
        if (_token.Kind == TokenKind.Unquoted && text.AsSpan(_lexer.TokenStart + _token.Text.Length) is not [':', ..]) return;
        if (MissingQuotes.Explain(text.AsSpan(_lexer.TokenStart), key) is { } advice) throw Here.Error(advice);
    }

    private bool TryClose(TokenKind close, Origin start, string what, string symbol)
    {
        if (_token.Kind == close)
        {
            if (close != TokenKind.End) Advance();
            return true;
        }

        if (_token.Kind == TokenKind.End) throw start.Error($"the {what} that starts here is not closed: add '{symbol}'.");
        return false;
    }

    private void RequireSeparator(TokenKind close, string closing)
    {
        var found = SkipNewlines();
        if (_token.Kind == TokenKind.Comma) Advance();
        else if (!found && _token.Kind != close && _token.Kind != TokenKind.End)
            throw Here.Error($"expected ',', a new line or {closing}, found {_token.Describe()}.");
    }

    private static int AddNesting(int nesting, int levels, Origin origin) => nesting + levels <= HoconLimits.NestingDepth
        ? nesting + levels
        : throw origin.Error($"objects and arrays are nested more than {HoconLimits.NestingDepth} levels deep; use fewer levels.");

    private static ScalarKind GetScalarKind(string unquoted) => unquoted switch
    {
        "null" => ScalarKind.Null,
        "true" or "false" => ScalarKind.Boolean,
        _ => Number().IsMatch(unquoted) ? ScalarKind.Number : ScalarKind.String,
    };

    private void Advance() => _token = _lexer.Next();

    private bool SkipNewlines()
    {
        var found = false;
        for (; _token.Kind == TokenKind.Newline; found = true) Advance();
        return found;
    }

    [GeneratedRegex(@"\A-?(0|[1-9][0-9]*)(\.[0-9]+)?([eE][+-]?[0-9]+)?\z", RegexOptions.CultureInvariant)]
    private static partial Regex Number();
}
