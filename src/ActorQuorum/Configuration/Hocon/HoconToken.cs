namespace ActorQuorum.Configuration.Hocon;

/// <summary>The kinds of tokens that <see cref="HoconLexer"/> produces.</summary>
internal enum TokenKind
{
    End,
    Newline,
    Comma,
    Assign,
    Append,
    OpenBrace,
    CloseBrace,
    OpenBracket,
    CloseBracket,
    OpenSubstitution,
    OpenOptionalSubstitution,
    Quoted,
    Unquoted,
}

/// <summary>
/// A HOCON token. <paramref name="Leading"/> is the whitespace before it on the same line, which is significant in a concatenation of
/// strings.
/// </summary>
internal readonly record struct HoconToken(TokenKind Kind, string Text, string Leading, int Line)
{
    public bool IsText => Kind is TokenKind.Quoted or TokenKind.Unquoted;

    public string Describe() => Kind switch
    {
        TokenKind.End => "the end of the file",
        TokenKind.Newline => "the end of the line",
        TokenKind.Quoted => $"the string \"{Shortened}\"",
        _ => $"'{Shortened}'",
    };

    private string Shortened => Text.Length <= 40 ? Text : Text[..40] + "…";
}
